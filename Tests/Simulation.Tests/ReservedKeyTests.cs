using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>What an application's client can do with the keys below <c>~orleans/</c>.</summary>
public sealed class ReservedKeyTests
{
    private const string Row = "~orleans/a/1";

    private static readonly byte[] s_row = "~orleans/a/1"u8.ToArray(), s_one = "1"u8.ToArray();

    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions { Nodes = 1, Groups = 2 });
    private readonly KvClient _provider, _application;

    public ReservedKeyTests()
    {
        _application = _cluster.CreateClient().ForApplications();
        _provider = _application.ForProviders();
        foreach (string key in $"a ~orleans {Row} ~orleans/b/1 ~orleans0 ~z".Split(' '))
            _cluster.Run(() => _provider.PutAsync(key, "1"));
    }

    [Theory]
    [InlineData("", "", "a ~orleans ~orleans0 ~z")]
    [InlineData("b", "~orleans/b", "~orleans")]
    [InlineData("~orleans/b", "", "~orleans0 ~z")]
    [InlineData("~orleans/", "~orleans0", "~orleans/a/1 ~orleans/b/1")]
    [InlineData("~orleans/a/", "~orleans/a0", "~orleans/a/1")]
    public void Reads_skip_the_reserved_keys_unless_the_range_has_no_others(string start, string end, string found)
    {
        (KeyRange range, string[] keys) = (KeyRange.Between(start, end), found.Split(' '));
        Assert.Equal(keys.Length, _cluster.Run(() => _application.CountAsync(range)));
        for (int limit = 0; limit <= keys.Length; limit++)
        {
            foreach (bool reverse in (bool[])[false, true])
            {
                var options = new ScanOptions(Limit: limit, Reverse: reverse);
                string[] expected = [.. (reverse ? Enumerable.Reverse(keys) : keys).Take(limit == 0 ? 9 : limit)];
                Assert.Equal(expected, _cluster.Run(() => KeysAsync(_application, range, options)));
                StoreTransaction transaction = _application.Transaction();
                Assert.Equal(expected,
                    _cluster.Run(() => transaction.ScanAsync(range, options)).Select(row => row.KeyText));
                Assert.True(_cluster.Run(() => transaction.CommitAsync()).Committed);
            }
        }
    }

    [Fact]
    public void Every_kind_of_write_is_refused_and_changes_nothing()
    {
        Func<Task>[] writes =
        [
            () => _application.PutAsync(Row, "2"),
            () => _application.AppendAsync(s_row, s_one),
            () => _application.DeleteAsync(Row),
            () => _application.CompareAndSetAsync(s_row, s_one, "2"u8.ToArray()),
            () => _application.IncrementAsync(Row),
            () => _application.IncrementAsync(Row, 1, TimeSpan.FromHours(1)),
            () => _application.BatchAsync([new("b"u8.ToArray(), s_one), new(s_row, s_one)]),
            () => _application.EnqueueAsync(s_row.AsMemory(), s_one.AsMemory()),
            () => _application.DeleteRangeAsync(KeyRange.Prefix("~orleans/a/")),
            () => _application.Transaction().Put("b", "1").Delete(Row).CommitAsync(),
            () => _application.TransactAsync(transaction => Task.FromResult(transaction.Put(Row, "2"))),
        ];
        foreach (Func<Task> write in writes)
            Assert.Equal("Reserved", Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(write)).Code);

        Assert.Equal(6, _cluster.Run(() => _provider.CountAsync(KeyRange.All)));
        Assert.Equal("1", _cluster.Run(() => _application.GetTextAsync(Row)));
    }

    [Theory, InlineData(ColumnFamily.Write), InlineData(ColumnFamily.Lock)]
    public void The_families_of_histories_and_expiry_timers_are_guarded_too(ColumnFamily family)
    {
        _cluster.Run(() => _provider.PutAsync(s_row, s_one, family));

        Assert.Empty(_cluster.Run(() => KeysAsync(_application, KeyRange.All, new ScanOptions(family))));
        Assert.Equal(0, _cluster.Run(() => _application.DeleteRangeAsync(KeyRange.All, family)));
        Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(() => _application.DeleteAsync(s_row, family)));
        Assert.Equal([Row], _cluster.Run(() => KeysAsync(_provider, KeyRange.All, new ScanOptions(family))));
    }

    [Theory]
    [InlineData(Row, false, null)]
    [InlineData(Row, true, 2)]
    [InlineData("b", false, 1)]
    [InlineData("~y", false, 1)]
    public void A_range_conflicts_only_with_changes_that_it_would_show(string changed, bool readsRows, int? conflict)
    {
        string stamp = _cluster.Run(() => _application.ScanWithStampAsync(KeyRange.All)).Stamp;
        StoreTransaction transaction = _application.Transaction().RequireValue("a", "1");
        _cluster.Run(() => transaction.RequireUnchangedAsync(stamp));
        if (readsRows) _cluster.Run(() => transaction.ScanAsync(KeyRange.Prefix("~orleans/")));

        _cluster.Run(() => _provider.PutAsync(changed, "2"));

        Assert.Equal(conflict, _cluster.Run(() => transaction.Put("c", "1").CommitAsync()).Conflict?.Condition);
    }

    [Fact]
    public void A_watch_of_all_keys_reports_no_change_of_a_provider()
    {
        Assert.Equal("~z", _cluster.Run(async () =>
        {
            await using IAsyncEnumerator<Change> changes = _application.WatchAsync(KeyRange.All).GetAsyncEnumerator();
            await changes.MoveNextAsync();
            await _provider.PutAsync(Row, "2");
            await _provider.PutAsync("~z", "2");
            await changes.MoveNextAsync();
            return changes.Current.KeyText;
        }));
    }

    [Fact]
    public void A_provider_writes_through_a_wrapper_of_the_application_which_itself_cannot()
    {
        var wrapper = new Wrapper(_application);

        _cluster.Run(async () =>
        {
            await wrapper.ForProviders().PutAsync(Row, "2");
            await Assert.ThrowsAsync<KeyValueArgumentException>(() => wrapper.PutAsync(Row, "3"));
        });

        Assert.Equal("2", _cluster.Run(() => _application.GetTextAsync(Row)));
    }

    private static async Task<string[]> KeysAsync(KvClient store, KeyRange range, ScanOptions options) =>
        await store.ScanAsync(range, options).Select(row => row.KeyText).ToArrayAsync();

    private sealed class Wrapper(IKeyValueStore inner) : FakeStore(inner);
}
