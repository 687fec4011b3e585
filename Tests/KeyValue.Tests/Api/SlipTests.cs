using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Api;

/// <summary>Ordinary slips destroy no data. <c>CallPageTests</c> checks the compiler's errors.</summary>
public sealed class SlipTests
{
    private readonly StoreCluster _cluster = StoreCluster.Start();
    private readonly KvClient _store;

    public SlipTests()
    {
        _store = _cluster.CreateClient();
        _cluster.Put(_store, "k", "1000");
    }

    [Fact]
    public void A_commit_inside_the_callback_is_the_only_one()
    {
        Func<StoreTransaction, Task>[] commits =
        [
            t => t.CommitAsync(), t => _store.CommitAsync(t), t => Task.FromResult(t.CommitAsync()),
            async t => Assert.Same(await t.CommitAsync(), await t.CommitAsync()),
        ];
        foreach (Func<StoreTransaction, Task> commit in commits)
            _cluster.Run(() => _store.TransactAsync(async t => await commit(await TakeTenAsync(t))));
        Assert.Equal("960", _cluster.Get(_store, "k"));
    }

    [Fact]
    public void A_commit_inside_the_callback_that_conflicts_is_repeated()
    {
        int runs = 0;
        _cluster.Run(() => _store.TransactAsync(async t =>
        {
            await TakeTenAsync(t);
            if (++runs == 1) await _store.PutAsync("k", "500");
            await t.CommitAsync();
        }));
        Assert.Equal((2, "490"), (runs, _cluster.Get(_store, "k")));
    }

    [Fact]
    public void A_callback_that_fails_after_its_commit_neither_runs_again_nor_says_that_nothing_was_written()
    {
        Assert.Throws<OutcomeUnknownException>(() => FailAfterCommit(t => _store.GetAsync("")));
        Assert.Throws<InvalidOperationException>(() => FailAfterCommit(t => Task.FromResult(t.Put("k", "0"))));
        Assert.Equal("980", _cluster.Get(_store, "k"));

        void FailAfterCommit(Func<StoreTransaction, Task> fail) => _cluster.Run(() => _store.TransactAsync(async t =>
        {
            await t.ReadAsync("other");
            await (await TakeTenAsync(t)).CommitAsync();
            await fail(t);
        }));
    }

    [Fact]
    public void A_long_zero_is_a_version_and_so_is_a_named_one() => _cluster.Run(async () =>
    {
        const long Missing = 0;
        byte[] key = Bytes.Of("k");
        Assert.False((await _store.PutAsync(key, key, Missing)).Applied);
        Assert.False((await _store.DeleteAsync(key, Missing)).Applied);
        Assert.False((await _store.PutAsync(key, key, ifVersion: 0)).Applied);
        Assert.False((await _store.DeleteAsync(key, ifVersion: 0)).Applied);
        Assert.Equal("1000", await _store.GetTextAsync("k"));
    });

    [Fact]
    public void A_null_array_is_refused_as_a_prefix_and_stays_an_open_end()
    {
        byte[]? nothing = null;
        byte[] some = [1];
#pragma warning disable CA1859 // The interface has overloads of its own.
        IKeyValueStore store = _store;
#pragma warning restore CA1859
        Func<Task>[] calls =
        [
            () => store.DeleteRangeAsync(KeyRange.Prefix(nothing)), () => store.EnqueueAsync(nothing, some),
            () => store.EnqueueAsync(nothing, some.AsMemory()), () => _store.EnqueueAsync(some, nothing),
            () => new StoreQueue(store, "q/").EnqueueAsync(nothing), () => store.PutAsync("k", nothing, ifVersion: 0),
            () => store.AppendAsync("k", nothing), () => store.PutAsync(some, (string?)null),
        ];
        foreach (Func<Task> call in calls) Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(call));
        Assert.Equal(1, _cluster.Run(() => store.CountAsync(default)));
        Assert.Equal(1, _cluster.Run(() => store.DeleteRangeAsync(new KeyRange(some, nothing))));
    }

    private static async Task<StoreTransaction> TakeTenAsync(StoreTransaction t) =>
        t.Put("k", $"{(await t.ReadAsync("k"))!.AsJson<int>() - 10}");
}
