using System.Numerics;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A client's session in a group. It tracks which writes were applied, and keeps their answers until the client
/// acknowledges them.
/// </summary>
internal sealed class Session
{
    private const int OverheadBytes = 160;
    private const int LeastSlots = 16;

    /// <summary>
    /// A ring of the kept answers' statuses. Sequence number n is at index n modulo the length, which is a power of
    /// two. 0 marks an empty slot.
    /// </summary>
    private byte[] _statuses;

    /// <summary>Parallel to <see cref="_statuses"/>: the values of mismatches; null while there is none.</summary>
    private byte[]?[]? _values;

    /// <summary>Parallel to <see cref="_statuses"/>: the versions of transactions; null while there was none.</summary>
    private FoundVersion[]? _versions;

    public Session(ulong id, long timeoutMilliseconds, long lastUsedMilliseconds, long stamp)
    {
        Id = id;
        TimeoutMilliseconds = timeoutMilliseconds;
        LastUsedMilliseconds = lastUsedMilliseconds;
        Stamp = stamp;
        First = 1;
        _statuses = new byte[LeastSlots];
    }

    private Session(Session source, long stamp)
        : this(source.Id, source.TimeoutMilliseconds, source.LastUsedMilliseconds, stamp)
    {
        UsedBy = source.UsedBy;
        First = source.First;
        KeptBytes = source.KeptBytes;
        _statuses = (byte[])source._statuses.Clone();
        _values = (byte[]?[]?)source._values?.Clone();
        _versions = (FoundVersion[]?)source._versions?.Clone();
    }

    public ulong Id { get; }

    public long TimeoutMilliseconds { get; private set; }

    /// <summary>Group time of the last write.</summary>
    public long LastUsedMilliseconds { get; private set; }

    /// <summary>
    /// The group of the last write. After a split this can still be the parent group, until the session writes again.
    /// </summary>
    public GroupId UsedBy { get; set; }

    /// <summary>
    /// The copy-on-write generation. Invariant: a session is modified in place only if its stamp equals the session
    /// table's current stamp. Any other session is shared with a snapshot.
    /// </summary>
    public long Stamp { get; }

    /// <summary>
    /// The lowest sequence number not yet acknowledged. Invariant: it never decreases, and no answer below it is kept.
    /// </summary>
    public ulong First { get; private set; }

    /// <summary>Bytes of the values in kept answers.</summary>
    public long KeptBytes { get; private set; }

    public long MemoryBytes => OverheadBytes + OrderedMap.ArrayBytes(_statuses.Length)
        + (_values is null ? 0 : OrderedMap.ArrayBytes(_values.Length * 8L))
        + (_versions is null ? 0 : OrderedMap.ArrayBytes(_versions.Length * 16L)) + KeptBytes;

    /// <summary>The group time at which this session expires unless it is used again.</summary>
    public long ExpiresAtMilliseconds =>
        LastUsedMilliseconds >= long.MaxValue - TimeoutMilliseconds
            ? long.MaxValue
            : LastUsedMilliseconds + TimeoutMilliseconds + 1;

    public Session CopyFor(long stamp) => new(this, stamp);

    public bool IsExpiredAt(long groupTimeMilliseconds) =>
        groupTimeMilliseconds - LastUsedMilliseconds > TimeoutMilliseconds;

    public void Touch(long groupTimeMilliseconds, GroupId group) =>
        (LastUsedMilliseconds, UsedBy) = (groupTimeMilliseconds, group);

    /// <summary>
    /// Drops the answers below a sequence number. Does nothing if a higher number was already acknowledged.
    /// </summary>
    public void Acknowledge(ulong first)
    {
        if (first <= First) return;
        ulong end = EndOfRing(first);
        for (ulong sequence = First; sequence < end; sequence++) Drop(sequence);
        First = first;
    }

    /// <summary>Finds the kept answer to a write. The sequence number must be at least <see cref="First"/>.</summary>
    public bool TryGetKept(ulong sequence, out Outcome outcome)
    {
        outcome = default;
        if (sequence - First >= (ulong)_statuses.Length) return false;
        int slot = Slot(sequence);
        outcome = new Outcome((AnswerStatus)_statuses[slot], _values?[slot], _versions?[slot] ?? default);
        return _statuses[slot] != 0;
    }

    /// <summary>
    /// Stores an answer. The caller has checked that the sequence number is within the session's window.
    /// </summary>
    public void Keep(ulong sequence, Outcome outcome)
    {
        if (sequence - First >= (ulong)_statuses.Length) Grow((int)(sequence - First) + 1);
        int slot = Slot(sequence);
        _statuses[slot] = (byte)outcome.Status;
        if (outcome.Version != default) _versions ??= new FoundVersion[_statuses.Length];
        if (_versions is not null) _versions[slot] = outcome.Version;
        if (outcome.Value is null) return;
        _values ??= new byte[]?[_statuses.Length];
        _values[slot] = outcome.Value;
        KeptBytes += outcome.Value.Length;
    }

    /// <summary>
    /// Adds the answers that another group kept for the same session. If both groups answered the same sequence number
    /// and one answer is WrongRange, the other answer wins, since it says what happened to the write. Otherwise the
    /// answers can differ only if the client reused the number, and this group's answer is kept.
    /// </summary>
    public void Unite(Session other, long lastUsedMilliseconds)
    {
        TimeoutMilliseconds = Math.Max(TimeoutMilliseconds, other.TimeoutMilliseconds);
        LastUsedMilliseconds = Math.Max(LastUsedMilliseconds, lastUsedMilliseconds);
        Acknowledge(other.First);
        foreach ((ulong sequence, Outcome outcome) in other.Kept())
        {
            if (sequence < First) continue;
            if (TryGetKept(sequence, out Outcome kept) && kept.Status != AnswerStatus.WrongRange) continue;
            Keep(sequence, outcome);
        }
    }

    /// <summary>What <see cref="KeptBytes"/> would be after an acknowledgement.</summary>
    public long KeptBytesAfter(ulong first)
    {
        if (first <= First || _values is null) return KeptBytes;
        long kept = KeptBytes;
        ulong end = EndOfRing(first);
        for (ulong sequence = First; sequence < end; sequence++) kept -= _values[Slot(sequence)]?.Length ?? 0;
        return kept;
    }

    /// <summary>The kept answers, lowest sequence number first.</summary>
    public IEnumerable<(ulong Sequence, Outcome Outcome)> Kept()
    {
        for (ulong offset = 0; offset < (ulong)_statuses.Length; offset++)
        {
            if (TryGetKept(First + offset, out Outcome outcome)) yield return (First + offset, outcome);
        }
    }

    public int KeptCount => _statuses.Length - _statuses.AsSpan().Count((byte)0);

    private ulong EndOfRing(ulong first) => Math.Min(first - First, (ulong)_statuses.Length) + First;

    private int Slot(ulong sequence) => (int)(sequence & (ulong)(_statuses.Length - 1));

    private void Drop(ulong sequence)
    {
        int slot = Slot(sequence);
        _statuses[slot] = 0;
        if (_values?[slot] is not { } value) return;
        KeptBytes -= value.Length;
        _values[slot] = null;
    }

    private void Grow(int needed)
    {
        byte[] statuses = new byte[BitOperations.RoundUpToPowerOf2((uint)needed)];
        byte[]?[]? values = _values is null ? null : new byte[]?[statuses.Length];
        FoundVersion[]? versions = _versions is null ? null : new FoundVersion[statuses.Length];
        foreach ((ulong sequence, Outcome outcome) in Kept())
        {
            int slot = (int)(sequence & (ulong)(statuses.Length - 1));
            statuses[slot] = (byte)outcome.Status;
            if (values is not null) values[slot] = outcome.Value;
            if (versions is not null) versions[slot] = outcome.Version;
        }
        _statuses = statuses;
        _values = values;
        _versions = versions;
    }
}
