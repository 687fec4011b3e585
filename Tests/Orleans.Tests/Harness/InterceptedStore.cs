using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// A real store, with hooks that let a test fail individual calls or run other work just before them.
/// </summary>
internal sealed class InterceptedStore(IKeyValueStore store) : FakeStore(store.ForProviders())
{
    private int _calls;

    /// <summary>
    /// Runs before a read, transaction or compare-and-set, and receives the number of that call, counted from 1.
    /// </summary>
    public Func<int, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>Runs just before a transaction is sent.</summary>
    public Action<StoreTransaction> BeforeCommit { get; set; } = _ => { };

    /// <summary>Runs when the store has answered a transaction.</summary>
    public Action AfterCommit { get; init; } = () => { };

    /// <summary>Runs when a scan is asked for.</summary>
    public Action BeforeScan { get; set; } = () => { };

    /// <summary>The limit that the store reports. With the default, a few kilobytes make several chunks.</summary>
    public int MaxValueBytes { get; init; } = 1000;

    /// <summary>The number of a write that is applied, but whose answer is lost.</summary>
    public int LostAnswer { get; init; }

    public int Calls => _calls;

    public int ScannedRows { get; private set; }

    public TaskCompletionSource Watching { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public static Func<int, Task> DownFrom(int first) =>
        call => call >= first ? throw new UnavailableException("The test has cut the connection.") : Task.CompletedTask;

    public override Task<TransactionResult> CommitAsync(StoreTransaction transaction,
        CancellationToken cancellationToken) =>
        CallAsync(async () =>
        {
            BeforeCommit(transaction);
            TransactionResult result = await Inner.CommitAsync(transaction, cancellationToken);
            AfterCommit();
            return result;
        });

    public override Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte>? replacement, ColumnFamily family,
        CancellationToken cancellationToken) =>
        CallAsync(() => Inner.CompareAndSetAsync(key, expected, replacement, family, cancellationToken));

    public override Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options,
        CancellationToken cancellationToken) => CallAsync(() => Inner.GetAsync(key, options, cancellationToken));

    public override Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options,
        CancellationToken cancellationToken) => CallAsync(() => Inner.ReadAsync(key, options, cancellationToken));

    /// <summary>Forces linearizable scans, so that a single sweep for orphaned chunks sees every marker row.</summary>
    public override IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options, CancellationToken cancellationToken)
    {
        BeforeScan();
        return Inner.ScanAsync(start, end, options with { Consistency = Consistency.Linearizable }, cancellationToken)
            .Select(row =>
            {
                ScannedRows++;
                return row;
            });
    }

    public override IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from,
        CancellationToken cancellationToken) =>
        Inner.WatchAsync(range, from, cancellationToken).Select(change =>
        {
            Watching.TrySetResult();
            return change;
        });

    public override Task<long> EnqueueAsync(ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken) => CallAsync(() => Inner.EnqueueAsync(prefix, value, cancellationToken));

    public override ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken) =>
        new(new StoreLimits { MaxValueBytes = MaxValueBytes });

    private async Task<T> CallAsync<T>(Func<Task<T>> call)
    {
        int number = Interlocked.Increment(ref _calls);
        await Before(number);
        T answer = await call();
        return number == LostAnswer ? throw new OutcomeUnknownException("The test has dropped the answer.") : answer;
    }
}
