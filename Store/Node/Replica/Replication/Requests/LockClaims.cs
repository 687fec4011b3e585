using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The keys that a write needs: those that its conditions read, and those that it changes.</summary>
internal sealed class LockClaims
{
    /// <summary>What a claim costs beside its bounds.</summary>
    private const int OverheadBytes = 64;

    // Invariant: each list is sorted, and its claims do not overlap.
    private readonly List<Claim> _reads = [];
    private readonly List<Claim> _writes = [];

    /// <summary>About how much memory the claims take. That also bounds the work of comparing them.</summary>
    public long Bytes { get; private set; }

    /// <summary>The claims of a well-formed operation. Null if it needs no key, or one outside the group.</summary>
    public static LockClaims? Of(in ParsedOperation operation, GroupState state)
    {
        var claims = new LockClaims();
        if (operation.Kind == OperationKind.DeleteRange)
            claims._writes.Add(new Claim(operation.Family, new(operation.Key.ToArray(), operation.End.ToArray())));
        else if (operation.Kind is <= OperationKind.CompareAndSet or OperationKind.Enqueue)
            claims.AddWrite(operation.Kind, operation.Family, operation.Key, state);
        else if (operation.Kind == OperationKind.Batch || Operation.HasContent(operation.Kind))
        {
            foreach (ParsedCondition read in operation.Conditions)
            {
                byte[] key = read.Key.ToArray();
                claims._reads.Add(new(read.Family, read.IsRange ? new(key, read.End.ToArray()) : KeyRange.Of(key)));
            }
            foreach (ParsedWrite write in operation.Writes) claims.AddWrite(write.Kind, write.Family, write.Key, state);
        }
        foreach (Claim claim in claims._reads.Concat(claims._writes))
        {
            if (!state.Descriptor.ContainsRange(claim.Keys.Start.Span, claim.Keys.End.Span)) return null;
            claims.Bytes += OverheadBytes + claim.Keys.Start.Length + claim.Keys.End.Length;
        }
        Normalize(claims._reads);
        Normalize(claims._writes);
        return claims.Bytes > 0 ? claims : null;
    }

    /// <summary>Whether one of the two changes a key that the other reads or changes.</summary>
    public bool ConflictsWith(LockClaims other) =>
        Overlap(_writes, other._writes) || Overlap(_writes, other._reads) || Overlap(_reads, other._writes);

    /// <summary>Whether a prepared transaction will change a key that the conditions read.</summary>
    public bool AreReadsLocked(KeyLocks locks)
    {
        foreach (Claim claim in _reads)
            if (claim.IsLocked(locks, isWrite: false)) return true;
        return false;
    }

    public bool AreWritesLocked(KeyLocks locks)
    {
        foreach (Claim claim in _writes)
            if (claim.IsLocked(locks, isWrite: true)) return true;
        return false;
    }

    private void AddWrite(OperationKind kind, ColumnFamily family, ReadOnlySpan<byte> key, GroupState state) =>
        _writes.Add(new Claim(family, kind == OperationKind.Enqueue
            ? new KeyRange(QueueKeys.Of(key[..^QueueKeys.Digits], state.LastVersion + 1), key.ToArray())
            : KeyRange.Of(key.ToArray())));

    /// <summary>Sorts claims, and joins those that overlap.</summary>
    private static void Normalize(List<Claim> claims)
    {
        if (claims.Count < 2) return;
        claims.Sort(static (one, other) => one.Family != other.Family
            ? (int)one.Family - (int)other.Family
            : one.Keys.Start.Span.SequenceCompareTo(other.Keys.Start.Span));
        int last = 0;
        for (int i = 1; i < claims.Count; i++)
        {
            Claim kept = claims[last], next = claims[i];
            if (kept.EndsBefore(next)) claims[++last] = next;
            else if (next.Keys.End.IsEmpty || kept.Keys.End.Span.SequenceCompareTo(next.Keys.End.Span) < 0)
                claims[last] = kept.Keys.End.IsEmpty
                    ? kept
                    : kept with { Keys = kept.Keys with { End = next.Keys.End } };
        }
        claims.RemoveRange(last + 1, claims.Count - last - 1);
    }

    /// <summary>Looks up each claim of the shorter list in the longer one.</summary>
    private static bool Overlap(List<Claim> some, List<Claim> others)
    {
        if (some.Count > others.Count) (some, others) = (others, some);
        foreach (Claim claim in some)
        {
            for (int low = 0, high = others.Count; low < high;)
            {
                int middle = (low + high) / 2;
                if (others[middle].EndsBefore(claim)) low = middle + 1;
                else if (claim.EndsBefore(others[middle])) high = middle;
                else return true;
            }
        }
        return false;
    }

    private readonly record struct Claim(ColumnFamily Family, KeyRange Keys)
    {
        public bool EndsBefore(in Claim other) => Family != other.Family
            ? Family < other.Family
            : !Keys.End.IsEmpty && Keys.End.Span.SequenceCompareTo(other.Keys.Start.Span) <= 0;

        public bool IsLocked(KeyLocks locks, bool isWrite) =>
            Keys.IsOneKey ? locks.Blocks(Family, Keys.Start.Span, isWrite)
            : isWrite ? locks.FirstLocked(Family, Keys.Start.Span, Keys.End.Span) is not null
            : locks.BlocksRange(Family, Keys.Start.Span, Keys.End.Span, isPrepare: false);
    }
}
