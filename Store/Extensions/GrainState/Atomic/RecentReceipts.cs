namespace Orleans.Raft.Extensions;

/// <summary>
/// The stored receipts that one activation has seen while its callers repeat calls. Not thread-safe.
/// </summary>
/// <remarks>
/// When a grain's queue is longer than its callers wait, each call comes several times. If each of those needed the
/// store, the queue would grow until the calls time out. Most activations see no repeat, and remember nothing.
/// </remarks>
internal sealed class RecentReceipts(ReceiptCache cache)
{
    /// <summary>So many calls after the last repeat, the activation forgets everything.</summary>
    private const int MaxCalls = 1024;

    private const int MaxOutcomeBytes = 1024;

    /// <summary>Marks this activation's receipts in the cache; null while it remembers none.</summary>
    private object? _owner;

    private int _callsLeft;

    public CallReceipt? Find(CallIdentity call)
    {
        if (call.IsRepeat)
        {
            _callsLeft = MaxCalls;
            return cache.Find(_owner ??= new(), call.Id);
        }
        if (_callsLeft > 0 && --_callsLeft == 0) _owner = null;
        // A new named call goes to the store, which knows whether the receipt has expired.
        return null;
    }

    public void Add(CallIdentity call, CallReceipt stored)
    {
        if (_owner is not null && stored.Outcome.Length <= MaxOutcomeBytes) cache.Add(_owner, call.Id, stored);
    }
}

/// <summary>Holds all <see cref="RecentReceipts"/> of a silo, and drops the oldest. Thread-safe.</summary>
internal sealed class ReceiptCache
{
    public const int MaxBytes = 16 << 20;

    /// <summary>The headers of an entry's objects, and its share of a dictionary that has just grown.</summary>
    private const int EntryBytes = 224;

    private readonly Lock _lock = new();
    private Dictionary<(object Owner, string Call), CallReceipt> _newer = [], _older = [];
    private int _newerBytes, _olderBytes;

    public long Bytes => Volatile.Read(ref _newerBytes) + Volatile.Read(ref _olderBytes);

    public CallReceipt? Find(object owner, string call)
    {
        lock (_lock) return _newer.GetValueOrDefault((owner, call)) ?? _older.GetValueOrDefault((owner, call));
    }

    public void Add(object owner, string call, CallReceipt receipt)
    {
        int bytes = EntryBytes + (call.Length * sizeof(char)) + receipt.Fingerprint.Length + receipt.Outcome.Length;
        lock (_lock)
        {
            if (_newerBytes + bytes > MaxBytes / 2)
                (_newer, _older, _newerBytes, _olderBytes) = ([], _newer, 0, _newerBytes);
            _newer[(owner, call)] = receipt;
            _newerBytes += bytes;
        }
    }
}
