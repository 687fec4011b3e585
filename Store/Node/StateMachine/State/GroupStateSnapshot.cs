using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// A <see cref="GroupState"/> as it was at one moment; may be read from any thread. Its one owner disposes it
/// when nothing reads its rows any more.
/// </summary>
internal sealed class GroupStateSnapshot : IDisposable
{
    internal GroupStateSnapshot(GroupDescriptor descriptor, StoreLimits limits, EntryId lastApplied,
        long groupTimeMilliseconds, uint nextSession, Session[] sessions, long stamp, IRowView rows,
        long memoryBytes, KeyValuePair<GroupId, uint>[] forgotten, MergeState merges, FeatureLevel level,
        ulong lastVersion, TransactionsSnapshot transactions, bool isSealed)
    {
        Descriptor = descriptor;
        Limits = limits;
        LastApplied = lastApplied;
        GroupTimeMilliseconds = groupTimeMilliseconds;
        NextSession = nextSession;
        Sessions = sessions;
        Stamp = stamp;
        Rows = rows;
        MemoryBytes = memoryBytes;
        Forgotten = forgotten;
        Merges = merges;
        Level = level;
        LastVersion = lastVersion;
        Transactions = transactions;
        IsSealed = isSealed;
    }

    public GroupDescriptor Descriptor { get; }

    public StoreLimits Limits { get; }

    /// <summary>The last entry this covers.</summary>
    public EntryId LastApplied { get; }

    public long GroupTimeMilliseconds { get; }

    /// <summary>The state's estimated memory, which is also a rough upper bound for its encoded size.</summary>
    public long MemoryBytes { get; }

    internal uint NextSession { get; }

    /// <summary>In no particular order.</summary>
    internal Session[] Sessions { get; }

    /// <summary>No session in the snapshot has a higher stamp.</summary>
    internal long Stamp { get; }

    internal IRowView Rows { get; }

    /// <summary>
    /// For a split-off group: the parent's recent changes, for watches. Not part of the encoded snapshot.
    /// </summary>
    internal ChangeRing? Changes { get; set; }

    /// <summary>Like <see cref="Changes"/>, for backups and for continuous backups.</summary>
    internal (ChangePeriod[] Backups, ChangePeriod[] Shipping) Periods { get; set; } = ([], []);

    /// <summary>
    /// For each group that opened sessions, the highest session number that was used and has since expired.
    /// </summary>
    internal KeyValuePair<GroupId, uint>[] Forgotten { get; }

    internal MergeState Merges { get; }

    internal FeatureLevel Level { get; }

    /// <summary>No row has ever had a higher version than this; 0 if the group does not count versions yet.</summary>
    internal ulong LastVersion { get; }

    internal TransactionsSnapshot Transactions { get; }

    /// <inheritdoc cref="GroupState.IsSealed"/>
    internal bool IsSealed { get; }

    /// <summary>
    /// This snapshot without the parts that can still change in a frozen group: its log position, members and merge
    /// state. The result shares this snapshot's rows, and needs no disposal of its own.
    /// </summary>
    internal GroupStateSnapshot ForMerge() => new(Descriptor.RangeOnly, Limits, default, GroupTimeMilliseconds,
        NextSession, Sessions, Stamp, Rows, MemoryBytes, Forgotten, MergeState.None, Level, LastVersion,
        Transactions, IsSealed);

    /// <summary>CRC-32C of the encoded content: equal on all replicas that applied the same entries. Reads
    /// everything.</summary>
    public uint Digest()
    {
        using var encoder = new GroupStateEncoder(this);
        byte[] buffer = new byte[64 * 1024];
        uint crc = 0;
        for (int filled = encoder.Fill(buffer); filled > 0; filled = encoder.Fill(buffer))
            crc = Crc32C.Append(crc, buffer.AsSpan(0, filled));
        return crc;
    }

    /// <summary>Releases the rows, and the changes for watches. The other properties stay valid.</summary>
    public void Dispose()
    {
        Rows.Dispose();
        Changes?.Dispose();
    }
}
