using System.Buffers.Text;
using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// A replicated, linearizable store of ordered keys and their values, both bytes, in column families. Every call ends
/// by its deadline. A write is applied at most once, however often the client has to send it. A call that returns a
/// task has read its arguments by then, so the caller may reuse its buffers at once.
/// </summary>
/// <remarks>
/// Any call can throw <see cref="KeyValueArgumentException"/> (nothing was sent), <see cref="UnavailableException"/>
/// (the deadline passed and nothing was applied) or <see cref="OperationCanceledException"/> (the outcome is unknown).
/// A write can also throw <see cref="OutcomeUnknownException"/> (it may or may not have been applied).
/// <para>
/// C# converts a null array to an empty memory. The generic overloads keep the two apart: a null array means "missing"
/// where that is allowed, and is refused elsewhere. Their type parameter is always <see cref="byte"/>. It exists so
/// that a method group, as in <c>var put = store.PutAsync;</c>, still means the non-generic method.
/// </para>
/// </remarks>
public partial interface IKeyValueStore
{
    /// <summary>Sets a key's value.</summary>
    /// <param name="key">1 byte to 4 KiB.</param>
    /// <param name="value">0 to 1 MiB. Copied before the call returns, as the key is.</param>
    Task PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default);

    /// <summary>Sets a key's value. A null array is refused.</summary>
    sealed Task PutAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? value, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        NullArrays.Optional(value) is { } given
            ? PutAsync(key, given, family, cancellationToken)
            : NullArrays.RefuseNull();

    /// <summary>Adds bytes at the end of a key's value; a missing key counts as empty.</summary>
    Task AppendAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds bytes at the end of a key's value; a missing key counts as empty. A null array is refused.
    /// </summary>
    sealed Task AppendAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? suffix,
        ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        NullArrays.Optional(suffix) is { } given
            ? AppendAsync(key, given, family, cancellationToken)
            : NullArrays.RefuseNull();

    /// <summary>Removes a key. It is not an error if the key is missing.</summary>
    Task DeleteAsync(ReadOnlyMemory<byte> key, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default);

    /// <summary>Replaces a value if it is what the caller expects.</summary>
    /// <param name="expected">Null if the key must be missing.</param>
    /// <param name="replacement">Null to remove the key.</param>
    Task<CompareAndSetResult> CompareAndSetAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces a value if it is the expected one. A null expected value means that the key must be missing, and a null
    /// replacement removes the key.
    /// </summary>
    sealed Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? expected,
        TByte[]? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(
            key, NullArrays.Optional(expected), NullArrays.Optional(replacement), family, cancellationToken);

    /// <summary>
    /// Replaces a value if it is the expected one. A null expected value means that the key must be missing, and a null
    /// replacement removes the key.
    /// </summary>
    sealed Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, TByte[]? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(key, NullArrays.Optional(expected), replacement, family, cancellationToken);

    /// <summary>
    /// Replaces a value if it is the expected one. A null expected value means that the key must be missing, and a null
    /// replacement removes the key.
    /// </summary>
    sealed Task<CompareAndSetResult> CompareAndSetAsync<TByte>(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        TByte[]? replacement, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default) where TByte : struct, IEquatable<byte> =>
        CompareAndSetAsync(key, expected, NullArrays.Optional(replacement), family, cancellationToken);

    /// <summary>
    /// Adds to the decimal integer that a key holds, at most once, and returns the new value. A missing key counts as 0.
    /// The key keeps its time to live.
    /// </summary>
    /// <exception cref="CounterException">The value is no such integer, or would overflow; nothing was
    /// changed.</exception>
    Task<long> IncrementAsync(StoreBytes key, long by = 1, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds to the decimal integer that a key holds, at most once, and returns the new value. A missing key counts as
    /// 0, and is created with the given time to live. A key that exists keeps its own.
    /// </summary>
    /// <param name="timeToLive">Null if a new key should never expire.</param>
    /// <exception cref="CounterException">The value is no such integer, or would overflow; nothing was
    /// changed.</exception>
    Task<long> IncrementAsync(
        StoreBytes key, long by, TimeSpan? timeToLive, CancellationToken cancellationToken = default);

    /// <summary>Applies several writes atomically, even if their keys belong to different groups.</summary>
    Task BatchAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's value; null if the key is missing.</summary>
    Task<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the keys from <paramref name="start"/> (inclusive) to <paramref name="end"/> (exclusive), in ascending
    /// order or, with <see cref="ScanOptions.Reverse"/>, in descending order. An empty bound means unbounded. The scan
    /// visits groups in order. Each page is a separate linearizable read, so the scan is not a snapshot.
    /// </summary>
    /// <remarks>
    /// The deadline applies to each wait for the next row, including finding groups, crossing empty ones and fetching
    /// pages. A scan of any size therefore continues as long as rows arrive. Use <paramref name="cancellationToken"/>
    /// to limit the whole scan.
    /// </remarks>
    IAsyncEnumerable<KeyValueEntry> ScanAsync(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end,
        ScanOptions options = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes the keys of a range, and returns their number. Each key is removed at one moment during the call, but
    /// not all at the same. Keys that begin with <c>~orleans/</c> stay, and a range of only such keys is refused.
    /// </summary>
    /// <remarks>
    /// It takes one log entry for each group, and the deadline applies to each. A key that a transaction has locked is
    /// removed after that transaction. If a group loses more than 1,000 keys, watchers of the range get
    /// <see cref="ChangeKind.Start"/> instead of each key.
    /// </remarks>
    /// <exception cref="OutcomeUnknownException">Some of the keys may have been removed.</exception>
    Task<long> DeleteRangeAsync(KeyRange range, ColumnFamily family = ColumnFamily.Default,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Counts the keys that a scan of the range would return. Like a scan, it is not a snapshot, and the deadline
    /// applies to each page. A group that lies wholly in the range answers from its totals.
    /// </summary>
    Task<long> CountAsync(KeyRange range, ReadOptions options = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds a row whose key sorts after those of all earlier rows that were added with this prefix, and returns its
    /// sequence number. The numbers rise, with gaps. <see cref="StoreQueue"/> reads such rows.
    /// </summary>
    /// <param name="prefix">The key is the prefix and the number in 16 hexadecimal digits. Write no other keys that
    /// begin with it.</param>
    Task<long> EnqueueAsync(
        ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's value, version and remaining time to live; null if the key is missing.</summary>
    Task<VersionedValue?> ReadAsync(ReadOnlyMemory<byte> key, ReadOptions options = default,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Applies a transaction's writes atomically if all its conditions hold, even if its keys belong to different
    /// groups. It is strictly serializable with all other calls: it takes effect at one moment between the call and its
    /// answer.
    /// </summary>
    /// <param name="transaction">Has at least one condition or write.</param>
    Task<TransactionResult> CommitAsync(StoreTransaction transaction, CancellationToken cancellationToken = default);

    /// <summary>
    /// Runs an atomic read-modify-write. If a key that <paramref name="work"/> read has changed by the time of the
    /// commit, nothing is written, and the delegate runs again on a new transaction. This client's delegates that
    /// contend for one key take turns, and may then take up to six times the timeout.
    /// </summary>
    /// <param name="work">
    /// Reads and writes through the given transaction, and need not commit it. It may run several times. Its calls on
    /// the store itself are not part of the transaction, and take effect in every run. Its reads are checked only at the commit, so a run that is later discarded may see values
    /// from different moments.
    /// </param>
    /// <returns>The result of the run whose writes were applied.</returns>
    /// <exception cref="ConflictException">
    /// Every attempt until the deadline conflicted with another writer, or the same condition of the delegate's own
    /// has failed in two attempts in a row. None of the transaction's writes was applied.
    /// </exception>
    Task<T> TransactAsync<T>(Func<StoreTransaction, Task<T>> work, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reports changes to a range of keys in the default column family until it is cancelled. Each change comes once,
    /// and the changes of one key come in order.
    /// </summary>
    /// <param name="from">Resumes an earlier watch of the same range. Null starts from now.</param>
    IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from = null,
        CancellationToken cancellationToken = default);

    /// <summary>Gets the store's limits, such as the largest key and value.</summary>
    ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken = default);
}

/// <summary>The column families, as in TinyKV. Stored and sent as one byte.</summary>
public enum ColumnFamily : byte
{
    Default = 0,
    Lock = 1,
    Write = 2,
}

/// <summary>How fresh a read must be.</summary>
public enum Consistency : byte
{
    /// <summary>Sees every write acknowledged before it began (ReadIndex).</summary>
    Linearizable = 0,

    /// <summary>Linearizable as long as clocks run at about the same speed. Saves a round of messages.</summary>
    Lease = 1,

    /// <summary>Reads whatever the answering replica has applied, which may be out of date.</summary>
    Stale = 2,
}

/// <summary>How to read a key.</summary>
public readonly record struct ReadOptions(
    ColumnFamily Family = ColumnFamily.Default, Consistency Consistency = Consistency.Linearizable);

/// <summary>How to read a range.</summary>
/// <param name="Limit">The maximum number of rows; 0 means all.</param>
public readonly record struct ScanOptions(
    ColumnFamily Family = ColumnFamily.Default, Consistency Consistency = Consistency.Linearizable, int Limit = 0,
    bool Reverse = false)
{
    /// <summary>Whether to leave out the values. Each row then has an empty one.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Whether to give each value's <see cref="KeyValueEntry.Version"/>.</summary>
    public bool WithVersions { get; init; }
}

/// <summary>A key and its value.</summary>
public readonly record struct KeyValueEntry(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>0 unless the scan has asked for versions and values.</summary>
    public long Version { get; init; }

    /// <summary>The key as UTF-8 text.</summary>
    public string KeyText => Encoding.UTF8.GetString(Key.Span);

    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <summary>Pass it as <c>after</c> to continue the scan behind this row. It is safe in a URL, and reveals the key.</summary>
    public string Cursor => Base64Url.EncodeToString(Key.Span);

    /// <summary>The key and value as text, such as <c>a = 1</c>.</summary>
    public override string ToString() => $"{KeyText} = {Text}";
}

/// <summary>
/// One write of a batch. To remove a key, pass null to the constructor. If a null array is first assigned to a nullable
/// memory (in a variable, an object initializer or a <c>with</c> expression), C# turns it into an empty value.
/// </summary>
/// <param name="Value">Null removes the key.</param>
public readonly record struct WriteOperation(
    ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, ColumnFamily Family = ColumnFamily.Default)
{
    /// <summary>One write of a batch. A null array removes the key.</summary>
    public WriteOperation(ReadOnlyMemory<byte> Key, byte[]? Value, ColumnFamily Family = ColumnFamily.Default)
        : this(Key, NullArrays.Optional(Value), Family)
    {
    }

    /// <summary>
    /// How long the key lives unless it is written again; null if it never expires. Has no effect on a delete.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Whether a transaction adds the value to the queue whose <see cref="QueueKeys.Last"/> is the key.</summary>
    internal bool Enqueues { get; init; }

    /// <summary>Whether the value is a patch, from which the replicas build the value of a transaction's put.</summary>
    internal bool IsPatch { get; init; }

    /// <summary>An increment or a renewal has an empty value.</summary>
    internal Derivation Derivation { get; init; }

    /// <summary>What an increment adds.</summary>
    internal long Amount { get; init; }

    /// <summary>Null unless the write is an increment with bounds.</summary>
    internal CounterBounds? Bounds { get; init; }
}

/// <summary>The result of a compare-and-set.</summary>
/// <param name="Current">If not applied, the value found; null if the key was missing.</param>
public readonly record struct CompareAndSetResult(bool Applied, ReadOnlyMemory<byte>? Current)
{
    /// <summary>The result of a compare-and-set. A null array means that the key was missing.</summary>
    public CompareAndSetResult(bool Applied, byte[]? Current) : this(Applied, NullArrays.Optional(Current))
    {
    }
}
