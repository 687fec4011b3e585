using Orleans.Raft.Core;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The engine's keys that hold one state. A replica gets a new space for its first checkpoint and for each snapshot
/// that it installs, so that an interrupted copy never touches rows that count. Guarded by the catalog's lock.
/// </summary>
internal sealed class RowSpace(ulong id, GroupId group, ReplicaId replica)
{
    public ulong Id => id;

    public GroupId Group => group;

    public ReplicaId Replica => replica;

    /// <summary>The one holder that may read the space's latest rows and write to it; null if there is none.</summary>
    public SpaceLease? Lease { get; set; }

    /// <summary>The latest file that names this space and that the log may record; null if there is none.</summary>
    public SnapshotFile? File { get; set; }

    /// <summary>Completes when the last work on the space has ended. It never fails.</summary>
    public Task Work { get; set; } = Task.CompletedTask;

    /// <summary>Whether any of that work stores rows, as a checkpoint does.</summary>
    public bool IsWritten { get; set; }

    /// <summary>Whether a round that collects its value files is under way or waits.</summary>
    public bool IsCollected { get; set; }

    /// <summary>Thread-safe by itself.</summary>
    public SpaceValues Values { get; } = new();

    /// <summary>Whether the log neither names this space nor ever can.</summary>
    /// <param name="recorded">The group's snapshot that the log has durably recorded.</param>
    public bool IsOutdatedBy(SnapshotFile? recorded) =>
        File is null || (recorded is not null && recorded != File && recorded.Last.Index >= File.Last.Index);
}
