using System.Text;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests versions, transactions, time to live and watches through <see cref="IKvGrain"/>.</summary>
[Collection(nameof(SharedCluster))]
public class KvGrainVersionTests(RaftTestCluster cluster) : IAsyncLifetime
{
    // These keys lie in different groups.
    protected static readonly byte[] Low = "!a"u8.ToArray(), High = "za"u8.ToArray();

    private readonly CancellationTokenSource _deadline = new(RaftTestCluster.Deadline);

    protected virtual IKvGrain Kv => cluster.Client.GetGrain<IKvGrain>(0);

    public Task InitializeAsync() => cluster.Store.EmptyAsync();

    public Task DisposeAsync() => _deadline.CancelAsync();

    [Fact]
    public async Task A_write_that_requires_a_version_is_applied_only_at_that_version()
    {
        Assert.Null(await Kv.Read(Low));
        KvWriteResult first = await Kv.PutIfVersion(Low, [1], 0);
        Assert.True(first.Applied);
        Assert.Equivalent(new KvVersionedValue([1], first.Version), await Kv.Read(Low));
        Assert.Equal(new KvWriteResult(false, first.Version), await Kv.PutIfVersion(Low, [2], 0));
        KvWriteResult second = await Kv.PutIfVersion(Low, [2], first.Version);
        Assert.Equal(new KvWriteResult(false, second.Version), await Kv.DeleteIfVersion(Low, first.Version));
        Assert.True((await Kv.DeleteIfVersion(Low, second.Version)).Applied);
        Assert.Null(await Kv.Read(Low));
    }

    [Fact]
    public async Task Every_call_takes_text_and_JSON()
    {
        await Kv.Put("k", "1");
        await Kv.Append("k", "2");
        Assert.True((await Kv.CompareAndSet("k", "12", "[3]")).Applied);
        Assert.Equal(3, (await Kv.GetJson<int[]>("k"))![0]);
        Assert.False((await Kv.PutJson("k", 4, ifVersion: 0)).Applied);
        KvWriteResult put = await Kv.PutIfVersion("k", "4", (await Kv.Read("k"))!.Version);
        Assert.True((await Kv.Commit(new KvTransaction().RequireVersion("k", put.Version).RequireValue("k", "4")
            .RequireAbsent("l").Put("l", Low).PutJson("l", 5).Delete("m"))).Committed);
        Assert.Equal(["4", "5", null], (await Kv.ReadMany(["k", "l", "m"])).Select(row => row?.ToString()));
        KvRow row = Assert.Single((await Kv.Scan(KvRange.Prefix("l"))).Rows);
        Assert.Equal(("l = 5", 5), ($"{row}", row.AsJson<int>()));
        Assert.True((await Kv.DeleteIfVersion("k", put.Version)).Applied);
        await Kv.Delete("l");
        Assert.Null(await Kv.GetText("k") ?? await Kv.GetText("l"));
        Assert.Equal(KvErrorCodes.BadArgument, (await Assert.ThrowsAsync<KvGrainException>(() => Kv.Put("k", (string?)null))).Code);
    }

    [Fact]
    public async Task Appends_and_replacements_keep_the_time_to_live_if_they_are_asked_to()
    {
        await Kv.Put(Low, "", TimeSpan.FromHours(1));
        await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Kv.Append(Low, "a", keepTimeToLive: true)));
        Assert.False((await Kv.CompareAndSet(Low, "a", "b", keepTimeToLive: true)).Applied);
        Assert.True((await Kv.CompareAndSet(Low, "aaaa", "b", keepTimeToLive: true)).Applied);
        Assert.True(await Kv.Read(Low) is { Text: "b", TimeLeft: not null });
    }

    [Fact]
    public async Task A_grain_with_another_key_than_0_is_refused()
    {
        IKvGrain other = cluster.Client.GetGrain<IKvGrain>(7);
        var refusal = await Assert.ThrowsAsync<KvGrainException>(() => other.Put(Low, "a"));
        Assert.Equal(KvErrorCodes.BadArgument, refusal.Code);
        Assert.Null(await Kv.Read(Low));
    }

    [Fact]
    public async Task Increments_count_every_caller_and_keep_the_time_to_live_until_it_is_renewed()
    {
        Assert.False(await Kv.Renew(Low, TimeSpan.FromHours(1)));
        await Kv.Put(Low, "0", TimeSpan.FromHours(1));
        long[] values = await Task.WhenAll(Enumerable.Range(0, 256).Select(_ => Kv.Increment(Low)));
        Assert.Equal(Enumerable.Range(1, 256).Select(i => (long)i), values.Order());
        KvTransactionResult both = await Kv.Commit(new KvTransaction().Increment(High, -2).Increment(Low));
        Assert.Equal([-2, 257], both.Counters);
        await Kv.Put(Low, "text", keepTimeToLive: true);
        Assert.NotNull((await Kv.Read(Low))!.TimeLeft);
        Assert.True(await Kv.Renew(Low, null));
        Assert.True(await Kv.Read(Low) is { Text: "text", TimeLeft: null });
        Assert.Equal(KvErrorCodes.NotANumber, (await Assert.ThrowsAsync<KvGrainException>(() => Kv.Increment(Low))).Code);
        Assert.Equal(KvErrorCodes.EmptyKey, (await Assert.ThrowsAsync<KvGrainException>(() => Kv.Increment(""))).Code);
    }

    [Fact]
    public async Task Transact_books_no_more_seats_than_a_range_may_hold()
    {
        await Task.WhenAll(Enumerable.Range(0, 8).Select(seat => Kv.Transact([], async (_, transaction) =>
        {
            if ((await Kv.Scan(KvRange.Prefix("seats/"), transaction)).Length < 3) transaction.Put($"seats/{seat}", "taken");
        })));
        Assert.Equal(3, await Kv.Count(KvRange.Prefix("seats/")));
    }

    [Fact]
    public async Task Transact_awaits_its_callback_and_refuses_a_commit_inside_it()
    {
        await Kv.Transact([Low], async (_, transaction) => transaction.Put(Low, await Kv.GetText(High) ?? "1"));
        KvGrainException refused = await Assert.ThrowsAsync<KvGrainException>(
            () => Kv.Transact([Low], (_, transaction) => Kv.Commit(transaction.Put(Low, "2"))));
        Assert.Contains("Remove this Commit", refused.Message, StringComparison.Ordinal);
        Assert.Equal("1", await Kv.GetText(Low));
    }

    [Fact]
    public async Task A_transaction_over_two_groups_applies_all_writes_or_names_the_condition_that_failed()
    {
        KvTransaction transaction = new KvTransaction().RequireAbsent(Low).RequireValue(High, [1])
            .Put(Low, [2]).Delete(High).Put(High, [3], family: KvFamily.Lock);
        Assert.Equivalent(new KvConflict(1, High, 0), (await Kv.Commit(transaction)).Conflict);
        Assert.Null(await Kv.Read(Low));
        await Kv.Put(High, [1]);
        KvTransactionResult result = await Kv.Commit(transaction);
        Assert.True(result.Committed);
        Assert.Equal([null, result.Versions[0]], (await Kv.ReadMany([High, Low])).Select(row => row?.Version));
        Assert.Equal([3], (await Kv.Read(High, KvFamily.Lock))!.Value);
    }

    [Fact]
    public async Task No_update_is_lost_when_callers_read_compute_and_write_at_once()
    {
        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Kv.Transact([Low, High], (values, transaction) =>
        {
            // This throws if the values were read at different moments. The exception must not reach the caller.
            Assert.Equal(values[0], values[1]);
            transaction.Put(Low, [.. values[0] ?? [], 1]).Put(High, [.. values[1] ?? [], 1]);
        })));
        await Assert.ThrowsAsync<FormatException>(() => Kv.Transact([Low, High], (_, _) => throw new FormatException()));
        Assert.Equal([8, 8], (await Kv.ReadMany([Low, High])).Select(row => row!.Value.Length));
        Assert.False((await Kv.Transact([Low], (_, transaction) => transaction.RequireAbsent(High))).Committed);
    }

    [Fact]
    public async Task Transact_runs_again_if_the_callback_has_made_its_own_condition_from_a_read_that_is_out_of_date()
    {
        int attempts = 0;
        KvTransactionResult result = await Kv.Transact([], async (_, transaction) =>
        {
            transaction.RequireVersion(Low, (await Kv.Read(Low))?.Version ?? 0).Put(High, [1]);
            if (++attempts < 4) await Kv.Put(Low, [1]);
        });
        Assert.Equal((true, 4), (result.Committed, attempts));
    }

    [Fact]
    public async Task A_watcher_sees_a_key_expire()
    {
        await using IAsyncEnumerator<KvChange> changes =
            Kv.Watch(KvWatch.Prefix("z"u8.ToArray()), _deadline.Token).GetAsyncEnumerator();
        Assert.Equal("Start ", await NextAsync());
        await Kv.Put(Low, [1], TimeSpan.FromHours(1));
        Assert.InRange((await Kv.Read(Low))!.TimeLeft!.Value.TotalMinutes, 30, 61);
        await Kv.Put(High, [1], TimeSpan.FromMilliseconds(50));
        Assert.Equal(["Put za", "Delete za"], [await NextAsync(), await NextAsync()]);
        Assert.Null(await Kv.Read(High));

        async Task<string> NextAsync() => await changes.MoveNextAsync() ? Describe(changes.Current) : "the end";
    }

    [Fact]
    public async Task A_call_for_changes_can_be_repeated_and_a_token_continues_after_its_change()
    {
        KvChangePage page = new([], KvWatch.Prefix("z"u8.ToArray()));
        while (page.Changes.Length == 0) page = await Kv.GetChanges(page.Next).WaitAsync(_deadline.Token);
        await Kv.Batch([new(High, [1]), new("zb"u8.ToArray(), [2])]);
        KvChange[] first = await TakeAsync(page.Next, 2);
        Assert.Equal(["Put za", "Put zb"], first.Select(Describe));
        Assert.Equal(["Put za", "Put zb"], (await TakeAsync(page.Next, 2)).Select(Describe));
        Assert.Equal([2], (await TakeAsync(page.Next with { Token = first[0].Token }, 1))[0].Value);

        ValueTask<KvChange[]> TakeAsync(KvWatch watch, int count) =>
            Kv.Watch(watch, _deadline.Token).Take(count).ToArrayAsync();
    }

    [Fact]
    public async Task Bad_input_is_refused_and_changes_nothing()
    {
        await Kv.Put(High, new byte[200_000]);
        (string Code, Func<Task> Call)[] cases =
        [
            ("BadArgument", () => Kv.Commit(null!)),
            ("BadArgument", () => Kv.Commit(new KvTransaction())),
            ("EmptyKey", () => Kv.Commit(new KvTransaction().Put(Low, [1]).Delete(null!))),
            ("BadArgument", () => Kv.Put(Low, [1], TimeSpan.FromSeconds(-1))),
            ("BadArgument", () => Kv.PutIfVersion(Low, [1], -1)),
            ("BadArgument", () => Kv.PutIfVersion(Low, null!, 0)),
            ("BadArgument", () => Kv.ReadMany(null!)),
            ("EmptyKey", () => Kv.ReadMany([Low, []])),
            ("BatchTooLarge", () => Kv.ReadMany([.. Enumerable.Repeat(Low, 10_001)])),
            ("BatchTooLarge", () => Kv.ReadMany([.. Enumerable.Repeat(High, 100)], consistency: KvConsistency.Lease)),
            ("BadArgument", () => Kv.GetChanges(null!)),
            ("BadArgument", () => Kv.Watch(new KvWatch(High, Low), _deadline.Token).FirstAsync().AsTask()),
            ("BadArgument", () => Kv.GetChanges(new KvWatch([], [], "no token!"))),
        ];
        foreach ((string code, Func<Task> call) in cases)
            Assert.Equal(code, (await Assert.ThrowsAsync<KvGrainException>(call)).Code);
        Assert.Null(await Kv.Read(Low));
    }

    private static string Describe(KvChange change) => $"{change.Kind} {Encoding.UTF8.GetString(change.Key)}";
}
