using Orleans.Raft.Core;
using Orleans.Raft.Storage.PostgreSql;

namespace Orleans.Raft.Testing;

/// <summary>The stored data of a simulated database. The database's lock guards all access.</summary>
internal sealed class SimulatedTables
{
    public SortedDictionary<GroupId, ReplicaRow> Replicas { get; } = [];

    public SortedDictionary<(GroupId Group, LogIndex Index), EntryRow> Entries { get; } =
        new(Comparer<(GroupId Group, LogIndex Index)>.Create((x, y) =>
            x.Group != y.Group ? x.Group.CompareTo(y.Group) : x.Index.CompareTo(y.Index)));

    public SortedDictionary<(ulong Incarnation, int Snapshot, int Number), SnapshotChunkRow> Chunks { get; } = [];

    public FormationRow? Formation { get; set; }

    /// <summary>Grows each time the slot is opened.</summary>
    public ulong Incarnation { get; set; }

    /// <summary>The number of the last flush that was applied.</summary>
    public ulong LastFlush { get; set; }

    public void Clear()
    {
        Replicas.Clear();
        Entries.Clear();
        Chunks.Clear();
        Formation = null;
        (Incarnation, LastFlush) = (0, 0);
    }
}
