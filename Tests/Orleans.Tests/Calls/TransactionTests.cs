using System.Diagnostics;
using System.Text;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Versions and transactions through silos.</summary>
[Collection(nameof(SharedCluster))]
public sealed class TransactionTests(RaftTestCluster cluster) : IAsyncLifetime
{
    public Task InitializeAsync() => cluster.Store.EmptyAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task Only_one_caller_gets_a_lock_and_its_version_fences_the_others()
    {
        IKeyValueStore store = cluster.Store;
        WriteResult[] tries = await Task.WhenAll(Enumerable.Range(0, 20).Select(i =>
            store.PutAsync("lock", $"owner-{i}", ifVersion: 0, TimeSpan.FromMinutes(1))));
        WriteResult taken = Assert.Single(tries, attempt => attempt.Applied);
        Assert.All(tries, attempt => Assert.Equal(taken.Version, attempt.Version));
        VersionedValue row = (await store.ReadAsync("lock"))!;
        Assert.Equal((taken.Version, $"owner-{Array.IndexOf(tries, taken)}"), (row.Version, row.Text));
        Assert.True((await store.Transaction().RequireVersion("lock", taken.Version).Put("lock/note", "1").Delete("lock")
            .CommitAsync()).Committed);
        Assert.False((await store.DeleteAsync("lock", taken.Version)).Applied);
    }

    [Fact]
    public async Task A_watcher_receives_changes_of_all_groups_until_it_stops_and_resumes_from_its_token()
    {
        IKeyValueStore store = cluster.Store;
        string[] keys = ["\u0001", "A", "Z", "z", "\u00ff"];
        var told = new List<Change>();
        async Task WatchAsync(WatchToken? from, int count)
        {
            await foreach (Change change in store.WatchAsync(KeyRange.All, from))
            {
                told.Add(change);
                if (change.Kind == ChangeKind.Start) foreach (string key in keys) await store.PutAsync(key, "1");
                if (told.Count == count) return;
            }
        }
        await WatchAsync(null, 3);
        await WatchAsync(told[^1].Token, 6).WaitAsync(RaftTestCluster.Deadline);
        Assert.Equal(ChangeKind.Start, told[0].Kind);
        Assert.Equal(keys.Order(StringComparer.Ordinal),
            told.Skip(1).Select(change => Encoding.UTF8.GetString(change.Key.Span)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_row_with_a_time_to_live_exists_until_it_expires()
    {
        IKeyValueStore store = cluster.Store;
        var lived = Stopwatch.StartNew();
        await store.PutAsync("present", "1", TimeSpan.FromSeconds(3));
        await RaftTestCluster.WaitAsync("the row is gone", async () => await store.ReadAsync("present") is null);
        Assert.True(lived.Elapsed >= TimeSpan.FromSeconds(3));
    }
}
