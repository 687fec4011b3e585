using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Orleans.Raft.KeyValue;

/// <summary>A row of a <see cref="StoreQueue"/>.</summary>
/// <param name="Sequence">Higher than that of every earlier row of the queue.</param>
public readonly record struct QueueItem(long Sequence, ReadOnlyMemory<byte> Value)
{
    /// <summary>The value as UTF-8 text.</summary>
    public string Text => Encoding.UTF8.GetString(Value.Span);

    /// <inheritdoc cref="Text"/>
    public override string ToString() => Text;
}

/// <summary>
/// An ordered log under one prefix, for any number of writers and readers. A reader that has seen a row has seen all
/// rows before it, so one number is its whole position. Thread-safe.
/// </summary>
/// <param name="prefix">No other keys may begin with it.</param>
public sealed class StoreQueue(IKeyValueStore store, string prefix)
{
    private readonly byte[] _prefix = Text.Encode(prefix);

    /// <summary>The keys of all rows.</summary>
    public KeyRange Range => RangeAfter(0);

    /// <summary>The key of a row, for a transaction that removes it.</summary>
    public ReadOnlyMemory<byte> KeyOf(long sequence)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(sequence);
        return QueueKeys.Of(_prefix, sequence);
    }

    /// <summary>Adds a row at the end, at most once, and returns its sequence number.</summary>
    public Task<long> EnqueueAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        store.EnqueueAsync(_prefix, value, cancellationToken);

    /// <summary>Adds a row at the end, at most once, and returns its sequence number. A null array is refused.</summary>
    public Task<long> EnqueueAsync<TByte>(TByte[]? value, CancellationToken cancellationToken = default)
        where TByte : struct, IEquatable<byte> => EnqueueAsync(NullArrays.Require(value), cancellationToken);

    /// <summary>Reads the rows that exist now, in order.</summary>
    /// <param name="after">The sequence number of the last row that is not wanted; 0 to read from the first
    /// row.</param>
    /// <param name="limit">The most rows; 0 means all.</param>
    /// <exception cref="InvalidDataException">Another key lies among the rows.</exception>
    public async IAsyncEnumerable<QueueItem> ReadAsync(
        long after = 0, int limit = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        KeyRange range = RangeAfter(after);
        var options = new ScanOptions(Limit: limit);
        await foreach (KeyValueEntry row in store.ScanAsync(range.Start, range.End, options, cancellationToken))
        {
            yield return QueueKeys.SequenceOf(row.Key.Span, _prefix.Length) is > 0 and var sequence
                ? new QueueItem(sequence, row.Value)
                : throw new InvalidDataException($"The key '{Encoding.UTF8.GetString(row.Key.Span)}' lies among the "
                    + $"rows of the queue '{prefix}', but is not one of them. Delete it.");
        }
    }

    /// <summary>Reads the rows in order, and then waits for new ones until it is cancelled.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The store has not reached <paramref name="after"/> yet, so that
    /// number is from another store.</exception>
    public async IAsyncEnumerable<QueueItem> FollowAsync(
        long after = 0, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        if (after > 0 && store is ILastVersions versions
            && await versions.ReadLastVersionAsync(QueueKeys.Last(_prefix), cancellationToken) < after)
            throw new ArgumentOutOfRangeException(nameof(after), $"The queue '{prefix}' has never had a row {after}, "
                + "so this reader would skip new rows. If its position is from another store, reset it to 0.");
        // A watch keeps the order only of each key, so it just says when to read.
        await foreach (Change change in store.WatchAsync(Range, null, cancellationToken))
        {
            if (change.Kind == ChangeKind.Delete || (change.Kind == ChangeKind.Put && change.Version <= after))
                continue;
            await foreach (QueueItem item in ReadAsync(after, limit: 0, cancellationToken))
            {
                after = item.Sequence;
                yield return item;
            }
        }
    }

    /// <summary>Counts the rows after a sequence number.</summary>
    public Task<long> CountAsync(long after = 0, CancellationToken cancellationToken = default) =>
        store.CountAsync(RangeAfter(after), default, cancellationToken);

    /// <summary>Removes the rows up to and including a sequence number, and returns how many there were.</summary>
    public Task<long> TrimAsync(long through, CancellationToken cancellationToken = default) =>
        store.DeleteRangeAsync(Range with { End = RangeAfter(through).Start }, ColumnFamily.Default, cancellationToken);

    [Obsolete("This is a sequence number, not a number of rows. Write 'through: item.Sequence'.", error: true,
        DiagnosticId = BareNumbers.Error)]
    public Task<long> TrimAsync<TInt>(TInt number, CancellationToken cancellationToken = default)
        where TInt : IBinaryInteger<TInt>, IEquatable<int> => TrimAsync(long.CreateChecked(number), cancellationToken);

    private KeyRange RangeAfter(long sequence)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(sequence);
        return new KeyRange(QueueKeys.Of(_prefix, Math.Min(sequence, long.MaxValue - 1) + 1), QueueKeys.Last(_prefix));
    }
}
