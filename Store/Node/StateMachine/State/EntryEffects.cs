using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The effects of applying an entry, other than the answers and the changed rows.</summary>
/// <param name="Commands">How many commands the entry had.</param>
/// <param name="SplitOff">If the entry split the group: the state with which the new group begins.</param>
/// <param name="MergeStep">
/// The merge step that the entry performed, if it changed anything. <see cref="GroupState.Merges"/> has the details.
/// </param>
internal readonly record struct EntryEffects(
    int Commands, GroupStateSnapshot? SplitOff = null, OperationKind? MergeStep = null, ReplicaNote? Note = null)
{
    /// <summary>The fill that the entry performed, if it took effect.</summary>
    public RowFill? Fill { get; init; }
}

/// <summary>A row that an entry changed.</summary>
/// <param name="Key">The row's key. The bytes of the key and the value are never modified.</param>
/// <param name="Value">Null if the row was removed.</param>
/// <param name="Version">
/// The version shared by all rows that one command changed. It is 0 in a group that does not count versions yet.
/// </param>
/// <param name="RowVersion">
/// The version stored with the row. It is lower than the change's version if a transaction prepared the write earlier.
/// </param>
internal readonly record struct RowChange(
    ColumnFamily Family, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value, ulong Version, ulong RowVersion);

/// <summary>
/// Gathers the rows that an entry changes, in order. It is used only for groups that are watched or backed up, so
/// other groups pay nothing for it.
/// </summary>
internal sealed class RowChanges
{
    private const int KeptChanges = 512;

    private readonly List<RowChange> _changes = [];
    private ReadOnlyMemory<byte> _payload;

    /// <summary>The changes of the last entry.</summary>
    public IReadOnlyList<RowChange> All => _changes;

    /// <summary>The ranges from which the entry removed rows of any family without listing them.</summary>
    public List<KeyRange> Cleared { get; } = [];

    /// <summary>Whether a restore made these changes.</summary>
    public bool AreRestored { get; set; }

    /// <summary>Whether a restore began with this entry. Earlier versions may stem from another cluster.</summary>
    public bool BeginsRestore { get; set; }

    /// <summary>A range whose rows were removed without being listed, and the version of that change.</summary>
    public (byte[] Start, byte[] End, long Version)? Unlisted { get; set; }

    /// <param name="payload">
    /// The entry's payload. Most keys and values of the changes point into it instead of being copied.
    /// </param>
    public void Begin(ReadOnlyMemory<byte> payload)
    {
        _changes.Clear();
        Cleared.Clear();
        (AreRestored, BeginsRestore, Unlisted) = (false, false, null);
        _payload = payload;
    }

    /// <summary>Lets go of the entry. Otherwise each idle group would keep its last one, however large.</summary>
    public void End()
    {
        Begin(default);
        if (_changes.Capacity > KeptChanges) _changes.Capacity = 0;
    }

    public void AddPut(
        ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong version, ulong rowVersion) =>
        _changes.Add(new RowChange(family, Keep(key), Keep(value), version, rowVersion));

    public void AddDelete(ColumnFamily family, ReadOnlySpan<byte> key, ulong version, ulong rowVersion) =>
        _changes.Add(new RowChange(family, Keep(key), null, version, rowVersion));

    private ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> bytes) =>
        _payload.Span.Overlaps(bytes, out int start) ? _payload.Slice(start, bytes.Length) : bytes.ToArray();
}
