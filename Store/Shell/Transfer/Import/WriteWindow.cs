using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>
/// Sends many puts at the same time, up to a limit. Two puts of one key are never under way together, so the put that
/// was added last decides the value. A put that the cluster does not answer in time is sent again. A provider's row
/// that the store already has is not written, but counts as acknowledged.
/// </summary>
internal sealed class WriteWindow(IKeyValueStore store, CancellationToken cancellationToken)
{
    /// <summary>Each attempt lasts until the client's deadline, so by default a put is tried for two minutes.</summary>
    public const int MaxAttempts = 24;

    private const int MaxWrites = 1024;
    private const long MaxBytes = 16 * 1024 * 1024;

    private readonly Queue<Pending> _pending = new();
    private readonly HashSet<TransferRow> _keys = new(new SameKey());
    private long _pendingBytes;
    private bool _hasWarned;

    /// <summary>Gets a warning when the first put is sent again.</summary>
    public TextWriter Log { get; init; } = TextWriter.Null;

    public long Acknowledged { get; private set; }

    /// <summary>The first put that failed, in the order in which the puts were added. Do not add more puts after
    /// it.</summary>
    public (long Number, Exception Exception)? Failure { get; private set; }

    /// <summary>Waits until the limit allows another put, and sends it.</summary>
    /// <param name="number">Identifies the put in <see cref="Failure"/>.</param>
    public async ValueTask AddAsync(long number, TransferRow row)
    {
        while (_keys.Contains(row)) await CompleteOldestAsync();
        long bytes = row.Key.Length + row.Value.Length;
        while (IsFullFor(bytes)) await CompleteOldestAsync();
        if (Failure is not null) return;

        Task write = WriteAsync(row);
        _pending.Enqueue(new Pending(number, row, bytes, write));
        _keys.Add(row);
        _pendingBytes += bytes;
        if (write.IsFaulted) await DrainAsync(); // The put was refused at once. Send no others after it.
        while (_pending.TryPeek(out Pending oldest) && oldest.Write.IsCompleted) await CompleteOldestAsync();
    }

    /// <summary>Waits until all puts have ended.</summary>
    public async Task DrainAsync()
    {
        while (_pending.Count > 0) await CompleteOldestAsync();
    }

    private Task WriteAsync(TransferRow row) =>
        ReservedKeys.Contains(row.Key.Span) ? PutUnlessStoredAsync(row) : PutAsync(row);

    /// <summary>A put would give the row a new version, and an active grain's next write expects the old one.</summary>
    private async Task PutUnlessStoredAsync(TransferRow row)
    {
        VersionedValue? stored = await store.ReadAsync(row.Key, new ReadOptions(row.Family), cancellationToken);
        bool isStored = stored is not null && stored.Value.Span.SequenceEqual(row.Value.Span)
            && (stored.TimeLeft is null) == (row.TimeToLive is null);
        if (!isStored) await PutAsync(row);
    }

    private Task PutAsync(TransferRow row) => row.TimeToLive is null
        ? store.PutAsync(row.Key, row.Value, row.Family, cancellationToken)
        : store.Transaction().Put(row.Key, row.Value, row.TimeToLive, row.Family).CommitAsync(cancellationToken);

    private bool IsFullFor(long bytes) =>
        _pending.Count >= MaxWrites || (_pending.Count > 0 && _pendingBytes + bytes > MaxBytes);

    private async Task CompleteOldestAsync()
    {
        Pending oldest = _pending.Dequeue();
        _keys.Remove(oldest.Row);
        _pendingBytes -= oldest.Bytes;
        try
        {
            if (!oldest.Write.IsCompletedSuccessfully) await FinishAsync(oldest.Row, oldest.Write);
            Acknowledged++;
        }
        catch (Exception exception)
        {
            Failure ??= (oldest.Number, exception);
        }
    }

    /// <summary>
    /// Waits for a put, and repeats it while the cluster recovers. A late copy of an earlier attempt cannot overwrite a
    /// later put, because the client's session refuses it.
    /// </summary>
    private async Task FinishAsync(TransferRow row, Task write)
    {
        OutcomeUnknownException? unknown = null;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await write;
                return;
            }
            catch (KeyValueException failure)
            {
                unknown ??= failure as OutcomeUnknownException;
                // A full disk does not pass by itself, and a cluster that has taken no row yet is not recovering.
                bool mayPass = failure is OutcomeUnknownException
                    || (failure.Code == "Unavailable" && (Acknowledged > 0 || unknown is not null));
                if (!mayPass) throw;
                if (attempt == MaxAttempts || Failure is not null) throw unknown ?? failure;
                if (!_hasWarned) await Log.WriteLineAsync($"Warning: {failure.Message} The import keeps trying.");
                _hasWarned = true;
            }
            write = WriteAsync(row);
        }
    }

    private readonly record struct Pending(long Number, TransferRow Row, long Bytes, Task Write);

    private sealed class SameKey : IEqualityComparer<TransferRow>
    {
        public bool Equals(TransferRow left, TransferRow right) =>
            left.Family == right.Family && left.Key.Span.SequenceEqual(right.Key.Span);

        public int GetHashCode(TransferRow row)
        {
            var hash = new HashCode();
            hash.Add(row.Family);
            hash.AddBytes(row.Key.Span);
            return hash.ToHashCode();
        }
    }
}
