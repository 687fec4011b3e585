using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The prepared parts and commit records of one group. Part of its replicated state.</summary>
internal sealed class OpenTransactions
{
    // A merge can bring several parts of one transaction together.
    private readonly Dictionary<TransactionId, PreparedPart[]> _parts = [];
    private readonly Dictionary<TransactionId, CommitRecord> _commits = [];

    /// <summary>
    /// Transactions with a lower abort counter can no longer commit here. By raising the abort counter, a group aborts
    /// a transaction permanently without keeping a record of it. Invariant: the abort counter that applies to a key
    /// never decreases, even when the key moves to another group.
    /// </summary>
    public long AbortCounter { get; private set; }

    /// <summary>The keys of the prepared parts.</summary>
    public KeyLocks Locks { get; } = new();

    public int PreparedCount => _parts.Count;

    public int CommitCount => _commits.Count;

    public bool IsEmpty => PreparedCount + CommitCount == 0;

    /// <summary>The bytes that the parts and records take in a snapshot.</summary>
    public long EncodedBytes { get; private set; }

    /// <summary>The work that the present entry has spent on checking ranges, in bytes.</summary>
    public long CheckedBytes { get; set; }

    /// <summary>Whether a lock may have refused a write of the present entry. Only the leader needs to know.</summary>
    public bool HasRefused { get; set; }

    /// <summary>Call it before each entry is applied.</summary>
    public void BeginEntry()
    {
        (CheckedBytes, HasRefused) = (0, false);
        Locks.BeginEntry();
    }

    public void RaiseAbortCounter(long abortCounter) => AbortCounter = Math.Max(AbortCounter, abortCounter);

    public bool HasCommitted(TransactionId id) => _commits.ContainsKey(id);

    public PreparedPart[] PartsOf(TransactionId id) => _parts.GetValueOrDefault(id, []);

    /// <summary>The value that a key of the default family gets with a version, if a prepared part commits; else null.</summary>
    public ReadOnlyMemory<byte>? FindPrepared(ReadOnlySpan<byte> key, ulong version)
    {
        ReadOnlyMemory<byte>? last = null;
        foreach (PreparedPart[] parts in _parts.Values)
        {
            foreach (PreparedPart part in parts)
            {
                if (part.Version != version) continue;
                foreach (WriteOperation write in part.Content.Writes)
                    if (write.Family == ColumnFamily.Default && key.SequenceEqual(write.Key.Span)) last = write.Value;
            }
        }
        return last;
    }

    public void Add(OpenTransaction open)
    {
        if (open is PreparedPart part)
        {
            _parts[part.Id] = [.. _parts.GetValueOrDefault(part.Id, []), part];
            Locks.Take(part.Content);
        }
        else if (!_commits.TryAdd(open.Id, (CommitRecord)open)) return;
        EncodedBytes += SnapshotFormat.PartBytes + open.EncodedBytes;
    }

    /// <summary>Adds the open transactions from a snapshot or from the source of a merge.</summary>
    public void Add(TransactionsSnapshot others)
    {
        RaiseAbortCounter(others.AbortCounter);
        foreach (OpenTransaction open in others.All) Add(open);
    }

    /// <summary>Removes and returns the parts of a transaction, and unlocks their keys.</summary>
    public PreparedPart[] Release(TransactionId id)
    {
        if (!_parts.Remove(id, out PreparedPart[]? parts)) return [];
        foreach (PreparedPart part in parts)
        {
            Locks.Release(part.Content);
            EncodedBytes -= SnapshotFormat.PartBytes + part.EncodedBytes;
        }
        return parts;
    }

    public void Forget(TransactionId id)
    {
        if (_commits.Remove(id, out CommitRecord? record))
            EncodedBytes -= SnapshotFormat.PartBytes + record.EncodedBytes;
    }

    public TransactionsSnapshot Snapshot() => new(AbortCounter,
        [.. _parts.Values.SelectMany(parts => parts).Concat<OpenTransaction>(_commits.Values)
            .OrderBy(open => open.Id)]);
}

/// <summary>The <see cref="OpenTransactions"/> of a group at one moment.</summary>
/// <param name="All">In the order of their ids; the parts of a transaction come before its commit record.</param>
internal sealed record TransactionsSnapshot(long AbortCounter, OpenTransaction[] All)
{
    /// <summary>Restricts the transactions to the keys of one of the two groups that result from a split.</summary>
    public TransactionsSnapshot Within(GroupDescriptor group, StoreLimits limits) =>
        this with { All = [.. All.Select(open => open.Within(group, limits)).OfType<OpenTransaction>()] };

    /// <summary>A copy with its times shifted to another group's time.</summary>
    public TransactionsSnapshot Shift(long milliseconds) => this with
    {
        All = Array.ConvertAll(All, open => open is PreparedPart part
            ? part with { PreparedAtMilliseconds = part.PreparedAtMilliseconds + milliseconds }
            : open),
    };
}
