using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Slows a replica that catches up on patches. A megabyte of its log can stand for gigabytes of rows, which must neither
/// take one long turn nor outrun the checkpoints. Used only within the replica's turn.
/// </summary>
internal sealed class PatchPace(Replica replica, LoadMeter meter)
{
    private const int MostBytesInTurn = 4 * PatchJudge.MostBuiltBytes;

    /// <summary>A built byte is neither sent nor logged, so it adds only a part of a written one to the group's load.</summary>
    private const int BuiltBytesPerWrittenByte = 8;

    private static readonly ContinuationInput NextTurn = new(static _ => { });

    private long _builtInTurn;

    // It stays set, because it only spares groups without patches the slower kind of lease read.
    private bool _hasBuilt;

    /// <summary>Whether committed entries may have been waiting since an earlier turn.</summary>
    public bool HoldsEntries => _hasBuilt && replica.Core.LastApplied < replica.Core.CommitIndex;

    /// <remarks>A leader that can begin no checkpoint continues, because its group must still serve reads and deletes.</remarks>
    public bool MustWait => _builtInTurn >= MostBytesInTurn
        || (replica.Snapshots.Taking is { IsOutrun: true } taking && (taking.IsUnderWay || replica.Core.Role != Role.Leader));

    /// <summary>Call it after each entry. Returns false if the next one must wait.</summary>
    public bool NoteApplied()
    {
        long built = replica.State.TakeBuiltBytes();
        if (built == 0) return true;
        _builtInTurn += built;
        _hasBuilt = true;
        meter.CountWrites(count: 0, (int)(built / BuiltBytesPerWrittenByte));
        replica.Snapshots.Taking.NoteBuilt(built);
        replica.Host.CopyPace.NoteWritten(built);
        if (!MustWait) return true;
        replica.Post(NextTurn);
        return false;
    }

    public void EndTurn() => _builtInTurn = 0;
}
