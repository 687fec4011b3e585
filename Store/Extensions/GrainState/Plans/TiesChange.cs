using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Collects the changes of index entries and deadlines that go into one transaction with a state.</summary>
/// <param name="row">The present ties; null if there are none.</param>
/// <param name="version">That row's version; null if the row is only a guess, whose bytes the plan then requires.</param>
internal sealed class TiesChange(StateAddress address, ReadOnlyMemory<byte>? row, long? version)
{
    private readonly List<(StoredIndex Index, byte[] Key)> _claims = [];
    private readonly WritePlan _writes = new();

    public StateTies Ties { get; private set; } =
        row is { } bytes ? StateTies.Decode(address.TiesKey, bytes) : StateTies.None;

    /// <summary>The row that <see cref="AddTo"/> has planned; null if there will be none.</summary>
    public byte[]? Planned { get; private set; }

    /// <summary>The entries of unique indexes that the state does not have yet.</summary>
    public IReadOnlyList<(StoredIndex Index, byte[] Key)> Claims => _claims;

    /// <summary>Whether <see cref="SetEntries"/> has added or removed an entry.</summary>
    public bool ChangesEntries { get; private set; }

    /// <summary>The version of the row that was read.</summary>
    public long? Version => version;

    public IEnumerable<byte[]> EntriesIn(StoredIndex index) =>
        Ties.Entries.Where(entry => entry.Index == index.Id).Select(entry => entry.Key);

    public static async Task<TiesChange> BeginAsync(
        IKeyValueStore store, StateAddress address, CancellationToken token) =>
        await store.ReadAsync(address.TiesKey, default, token) is { } read
            ? new(address, read.Value, read.Version)
            : new(address, row: null, version: 0);

    /// <summary>Gives the state exactly these entries in an index, and writes only those that differ.</summary>
    public void SetEntries(StoredIndex index, IEnumerable<byte[]> entries)
    {
        byte[] start = index.Entries(address.Kind.Service);
        Dictionary<string, byte[]> wanted =
            entries.DistinctBy(Convert.ToHexString).ToDictionary(Convert.ToHexString);
        List<(long Index, byte[] Key)> kept = [];
        foreach ((long id, byte[] key) in Ties.Entries)
        {
            if (id != index.Id || wanted.Remove(Convert.ToHexString(key))) kept.Add((id, key));
            else _writes.Delete((byte[])[.. start, .. key], Reason.IndexEntry);
        }
        ChangesEntries |= wanted.Count > 0 || kept.Count < Ties.Entries.Length;
        foreach (byte[] key in wanted.Values)
        {
            kept.Add((index.Id, key));
            _writes.Put((byte[])[.. start, .. key], address.RowKey, Reason.IndexEntry);
            if (index.Shape.IsUnique) _claims.Add((index, [.. start, .. key]));
        }
        Ties = Ties with { Entries = [.. kept] };
    }

    /// <summary>Forgets the entries of dropped indexes, whose rows are deleted as a range.</summary>
    public void KeepOnly(StoredIndex[] indexes) => Ties = Ties with
    {
        Entries = Array.FindAll(Ties.Entries, entry => Array.Exists(indexes, index => index.Id == entry.Index)),
    };

    /// <summary>Removes the mark too, because an index that nobody queries would keep it.</summary>
    public void Leave(StoredIndex index)
    {
        SetEntries(index, []);
        if (!index.Shape.IsUnique) _writes.Delete(index.MarkKey(address), Reason.IndexEntry);
    }

    public void Mark(StoredIndex index) => _writes.Put(index.MarkKey(address), "1"u8.ToArray(), Reason.IndexEntry);

    public void SetDeadline(StateDeadline? deadline)
    {
        if (Ties.Deadline?.QueuedAt != deadline?.QueuedAt)
        {
            if (Ties.Deadline is { } old) _writes.Delete(StateDeadline.QueueKey(address, old.QueuedAt), Reason.Deadline);
            if (deadline is not null)
                _writes.Put(StateDeadline.QueueKey(address, deadline.QueuedAt), address.RowKey, Reason.Deadline);
        }
        ExpiryTimer.Plan(_writes, address, Ties.Deadline, deadline);
        Ties = Ties with { Deadline = deadline };
    }

    /// <summary>The unique index that an entry of <see cref="Claims"/> belongs to; null for another entry.</summary>
    public StoredIndex? IndexOf(ReadOnlyMemory<byte> claim) => _claims.Find(own => claim.Span.SequenceEqual(own.Key)).Index;

    public WritePlan AddTo(WritePlan plan)
    {
        if (version is null && row is { } guess) plan.RequireValue(address.TiesKey, guess, Reason.Ties);
        else plan.RequireVersion(address.TiesKey, version ?? 0, Reason.Ties);
        foreach ((_, byte[] key) in _claims) plan.RequireAbsent(key, Reason.UniqueValue);
        plan.Add(_writes);
        if (Ties.IsEmpty) return row is null ? plan : plan.Delete(address.TiesKey, Reason.Ties);
        Planned = Ties.Encode();
        return row?.Span.SequenceEqual(Planned) == true ? plan : plan.Put(address.TiesKey, Planned, Reason.Ties);
    }
}
