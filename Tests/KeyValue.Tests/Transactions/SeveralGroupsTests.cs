using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>Tests transactions over four groups. No node resolves locks here, so a deadlock would never end.</summary>
public sealed class SeveralGroupsTests
{
    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 4 });
    private readonly KvClient _client;

    // One key of each group.
    private readonly string[] _keys;

    public SeveralGroupsTests()
    {
        _client = _cluster.CreateClient();
        _keys = [.. _cluster.Nodes.Values.First().Ranges.Groups.Select(group => Bytes.Text(group.Start) + "!")];
    }

    [Fact]
    public void Callers_that_want_the_same_keys_all_commit_once_although_replies_get_lost()
    {
        _cluster.ClientLoss = 0.02;
        Running<bool>[] callers = [.. Enumerable.Range(0, 8).Select(caller => _cluster.Begin(async () =>
        {
            KvClient client = _cluster.CreateClient(new KvClientOptions { Timeout = Seconds(120) });
            for (int i = 0; i < 5; i++)
            {
                await client.TransactAsync(async t =>
                {
                    foreach (string key in _keys.Where((_, place) => place != caller % 4))
                        t.Put(key, $"{int.Parse((await t.ReadAsync(key))?.Text ?? "0") + 1}");
                });
            }
        }))];
        _cluster.RunUntil(() => callers.All(caller => caller.HasEnded), Seconds(600), "all have counted");
        Assert.All(callers, caller => Assert.True(caller.Result));
        Assert.All(_keys, key => Assert.Equal("30", _cluster.Get(_client, key)));
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(16, true)]
    [InlineData(16, false)]
    public void Callers_that_lock_a_key_again_and_again_let_others_in(int callers, bool write)
    {
        KvClient busy = _cluster.CreateClient(new KvClientOptions { Timeout = Seconds(120) });
        _cluster.Put(_client, _keys[3], "1");
        int commits = 0;
        for (int i = 0; i < callers; i++)
        {
            _cluster.Begin(async () =>
            {
                for (; ; commits++)
                {
                    StoreTransaction t = busy.Transaction().Put(_keys[0], "1");
                    await (write ? t.Put(_keys[3], "1") : t.RequireValue(_keys[3], "1")).CommitAsync();
                }
            });
        }
        _cluster.RunUntil(() => commits > 20, Seconds(20), "the callers are busy");
        for (int i = 0; i < 5; i++)
        {
            _cluster.Put(_client, _keys[3], "1");
            Assert.Equal("1", _cluster.Get(_client, _keys[3]));
        }
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(3, 0)]
    [InlineData(2, 1)]
    public void The_first_condition_that_fails_is_named_and_nothing_is_written(int first, int second)
    {
        StoreTransaction transaction = _client.Transaction().RequireAbsent(_keys[0])
            .RequireValue(_keys[first], "x").RequireValue(_keys[second], "x");
        foreach (string key in _keys) transaction.Put(key, "1");
        TransactionConflict conflict = _cluster.Run(() => transaction.CommitAsync()).Conflict!;
        Assert.Equal((1, _keys[first]), (conflict.Condition, Bytes.Text(conflict.Key.Span)));
        Assert.All(_keys, key => Assert.Null(_cluster.Get(_client, key)));
    }

    [Fact]
    public void A_transaction_callback_that_throws_is_retried_only_if_its_reads_were_inconsistent()
    {
        int runs = 0;
        InvalidOperationException thrown = Assert.Throws<InvalidOperationException>(() => _cluster.Run(() =>
            _client.TransactAsync(async t =>
            {
                await t.ReadAsync(_keys[0]);
                if (++runs == 1) await _client.Transaction().Put(_keys[0], "1").Put(_keys[1], "1").CommitAsync();
                await t.ReadAsync(_keys[1]);
                t.Put(_keys[2], "1");
                throw new InvalidOperationException($"run {runs}");
            })));
        Assert.Equal(("run 2", null), (thrown.Message, _cluster.Get(_client, _keys[2])));
    }

    [Fact]
    public void A_commit_of_ten_thousand_keys_returns_the_same_versions_as_later_reads()
    {
        _cluster.Put(_client, _keys[1], "this group counts ahead");
        StoreTransaction large = _client.Transaction();
        for (int i = 0; i < 10_000; i++) large.RequireAbsent(_keys[i % 4] + i).Put(_keys[i % 4] + i, "1");
        IReadOnlyList<long> versions = _cluster.Run(() => large.CommitAsync()).Versions;
        for (int i = 9_996; i < 10_000; i++)
            Assert.Equal(versions[i], _cluster.Run(() => _client.ReadAsync(_keys[i % 4] + i))!.Version);
        Assert.Equal(0, _cluster.Run(() => large.CommitAsync()).Conflict!.Condition);
    }

    [Theory]
    [InlineData(0, 3)]
    [InlineData(3, 0)]
    public void A_transaction_at_the_size_limit_commits_although_its_steps_are_larger(int large, int small)
    {
        var limits = new StoreLimits();
        string key = _keys[large].PadRight(limits.MaxKeyBytes, 'k'), value = new('v', limits.MaxValueBytes);
        StoreTransaction full = With(value);
        string rest = value[(Operation.Transaction([], full.Writes).Length - limits.MaxBatchBytes)..];
        Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(() => With(rest + "v").CommitAsync()));
        Assert.True(_cluster.Run(() => With(rest).CommitAsync()).Committed);
        Assert.Equal(rest, _cluster.Get(_client, key));

        StoreTransaction With(string last) =>
            _client.Transaction().Delete(_keys[small]).Put(key, value).Put(key, value).Put(key, value).Put(key, last);
    }
}
