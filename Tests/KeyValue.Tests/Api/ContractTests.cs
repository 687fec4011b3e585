using System.Text;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Api;

/// <summary>Tests the calls that are built on <see cref="IKeyValueStore"/>, against a store in memory.</summary>
public sealed class ContractTests
{
    // Always null, but the compiler cannot know that.
    private static readonly byte[]? s_nothing = Environment.TickCount64 >= 0 ? null : [];

#pragma warning disable CA1859 // The tests are about the interface's own methods.
    private readonly IKeyValueStore _store = new MemoryStore();
#pragma warning restore CA1859

    [Fact]
    public async Task A_write_with_a_version_is_applied_only_to_that_version()
    {
        Assert.Equal(new WriteResult(true, 1), await _store.PutAsync("lock", "me", ifVersion: 0));
        Assert.Equal(new WriteResult(false, 1), await _store.PutAsync("lock", "you", ifVersion: 0));
        Assert.Equal(new WriteResult(true, 2), await _store.PutAsync("lock"u8.ToArray(), "you"u8.ToArray(), ifVersion: 1));
        Assert.Equal(new WriteResult(false, 2), await _store.DeleteAsync("lock", ifVersion: 1));
        Assert.Equal("you", (await _store.ReadAsync("lock"))!.Text);
        Assert.True((await _store.DeleteAsync("lock", ifVersion: 2)).Applied);
        Assert.Null(await _store.ReadAsync("lock"));
        Assert.Equal(4, (await _store.PutAsync("lock", "again", ifVersion: 0)).Version);
    }

    [Fact]
    public async Task A_transaction_reports_the_first_condition_that_failed()
    {
        await _store.PutAsync("a", "1");
        TransactionResult result = await _store.Transaction().RequireValue("a", "1").RequireVersion("a", 7)
            .RequireAbsent("b").Put("b", "2").CommitAsync();
        Assert.False(result.Committed);
        Assert.Equal((1, "a", 1L), (result.Conflict!.Condition, Encoding.UTF8.GetString(result.Conflict.Key.Span), result.Conflict.Version));
        Assert.Null(await _store.GetTextAsync("b"));
    }

    [Fact]
    public async Task A_transaction_callback_is_retried_until_its_reads_are_unchanged_at_commit()
    {
        await _store.PutAsync("from", "10");
        await _store.PutAsync("to", "0");
        int attempts = 0;
        int moved = await _store.TransactAsync(async transaction =>
        {
            int from = int.Parse((await transaction.ReadAsync("from"))!.Text);
            int to = int.Parse((await transaction.ReadAsync("to"))!.Text);
            if (++attempts == 1) await _store.PutAsync("to", "5");
            transaction.Put("from", $"{from - 3}").Put("to", $"{to + 3}");
            return 3;
        });
        Assert.Equal((3, 2), (moved, attempts));
        await _store.TransactAsync(async transaction => transaction.Put("from", $"0{(await transaction.ReadAsync("from"))!.Text}"));
        Assert.Equal(("07", "8"), (await _store.GetTextAsync("from"), await _store.GetTextAsync("to")));
    }

    [Fact]
    public async Task A_transaction_reads_its_own_writes()
    {
        await _store.PutAsync("a", "5");
        await _store.TransactAsync(async transaction =>
        {
            foreach (int change in new[] { -2, 2 })
            {
                VersionedValue? row = await transaction.ReadAsync("a");
                transaction.Put("a", $"{int.Parse(row!.Text) + change}");
            }
            transaction.Put("b", "b").Delete("b");
            Assert.Null(await transaction.ReadAsync("b"));
        });
        Assert.Equal("5", await _store.GetTextAsync("a"));
    }

    [Fact]
    public async Task A_read_of_many_keys_returns_results_in_the_order_of_the_keys()
    {
        await _store.PutAsync("a", "1");
        await _store.PutAsync("c", "");
        IReadOnlyList<ReadOnlyMemory<byte>?> values =
            await _store.GetManyAsync([.. new[] { "c", "b", "a" }.Select(key => (ReadOnlyMemory<byte>)Bytes.Of(key))]);
        Assert.Equal(["", null, "1"], values.Select(value => value is { } found ? Bytes.Text(found.Span) : null));
    }

    [Fact]
    public async Task Objects_are_kept_as_json()
    {
        await _store.PutJsonAsync("order", new Order(7, "tea"));
        Assert.Equal(new Order(7, "tea"), await _store.GetJsonAsync<Order>("order"));
        Assert.Equal(new Order(7, "tea"), (await _store.ReadAsync("order"))!.AsJson<Order>());
        Assert.Null(await _store.GetJsonAsync<Order>("none"));
    }

    [Fact]
    public void Invalid_arguments_are_refused_before_anything_is_sent()
    {
        byte[] key = [1];
        Action[] calls =
        [
            () => _store.Transaction().Put(key, s_nothing), () => _store.Transaction().RequireValue(key, s_nothing),
            () => _store.Transaction().Put(key, key, TimeSpan.Zero), () => _store.Transaction().Put("a", "b", -TimeSpan.FromSeconds(1)),
            () => _store.Transaction().RequireVersion(key, -1), () => _store.Transaction().Put("a\ud800", ""),
            () => _store.Transaction().Put(null!, ""), () => WatchToken.Parse("?"),
            () => _ = _store.PutAsync("a", s_nothing),
        ];
        foreach (Action call in calls) Assert.Equal("BadArgument", Assert.Throws<KeyValueArgumentException>(call).Code);
    }

    [Fact]
    public void A_prefix_holds_the_keys_that_begin_with_it_and_no_others()
    {
        var random = new Random(4);
        for (int round = 0; round < 2000; round++)
        {
            byte[] prefix = Bytes.RandomKey(random)[..^random.Next(2)];
            byte[] key = random.Next(2) == 0 ? Bytes.RandomKey(random) : [.. prefix, .. Bytes.RandomKey(random)];
            Assert.Equal(key.AsSpan().StartsWith(prefix), KeyRange.Prefix(prefix).Contains(key));
            Assert.Equal(key.AsSpan().SequenceEqual(prefix), prefix.Length > 0 && KeyRange.Of(prefix).Contains(key));
        }
        Assert.True(KeyRange.All.Contains([255, 255]));
        Assert.True(KeyRange.Prefix("").Contains([255]));
        Assert.False(KeyRange.Between("a", "b").Contains("b"u8));
    }

    private sealed record Order(int Number, string What);

    private sealed class MemoryStore : FakeStore
    {
        private readonly Dictionary<string, (byte[] Value, long Version)> _rows = [];
        private long _lastVersion;

        public override Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
            ColumnFamily family = ColumnFamily.Default, CancellationToken cancellationToken = default)
        {
            _rows[Convert.ToHexString(key.Span)] = (value.ToArray(), ++_lastVersion);
            return Task.CompletedTask;
        }

        public override Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
            CancellationToken cancellationToken = default)
        {
            _lastVersion++;
            _rows.Remove(Convert.ToHexString(key.Span));
            return Task.CompletedTask;
        }

        public override Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
            CancellationToken cancellationToken = default) =>
            Task.FromResult(_rows.TryGetValue(Convert.ToHexString(key.Span), out (byte[] Value, long) row)
                ? row.Value
                : default(ReadOnlyMemory<byte>?));

        public override Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
            CancellationToken cancellationToken = default) => Task.FromResult(Find(key));

        public override async Task<TransactionResult> CommitAsync(
            StoreTransaction transaction, CancellationToken cancellationToken = default)
        {
            for (int i = 0; i < transaction.Conditions.Count; i++)
            {
                TransactionCondition condition = transaction.Conditions[i];
                VersionedValue? row = Find(condition.Key);
                bool holds = condition.Version is { } version
                    ? version == (row?.Version ?? 0)
                    : row is not null && row.Value.Span.SequenceEqual(condition.Value.Span);
                if (!holds) return new TransactionResult(new TransactionConflict(i, condition.Key, row?.Version ?? 0), []);
            }
            foreach (WriteOperation write in transaction.Writes)
            {
                if (write.Value is { } value) await PutAsync(write.Key, value, cancellationToken: cancellationToken);
                else await DeleteAsync(write.Key, cancellationToken: cancellationToken);
            }
            return new TransactionResult(null, [.. transaction.Writes.Select(_ => _lastVersion)]);
        }

        private VersionedValue? Find(ReadOnlyMemory<byte> key) =>
            _rows.TryGetValue(Convert.ToHexString(key.Span), out (byte[] Value, long Version) row)
                ? new VersionedValue(row.Value, row.Version)
                : null;
    }
}
