namespace Orleans.Raft.KeyValue;

/// <summary>
/// Slows a replica that catches up on patches. A megabyte of its log can stand for gigabytes of rows, which must neither
/// take one long turn nor outrun the checkpoints. Used only within the replica's turn.
/// </summary>
internal sealed class PatchPace(Replica replica)
{
    private const int MostBytesInTurn = 4 * PatchJudge.MostBuiltBytes;

    private static readonly ContinuationInput NextTurn = new(static _ => { });

    private long _builtInTurn;
    private bool _hasWaited;

    /// <summary>Whether committed entries may have been waiting since an earlier turn.</summary>
    public bool HoldsEntries => _hasWaited && replica.Core.LastApplied < replica.Core.CommitIndex;

    public bool MustWait => _builtInTurn >= MostBytesInTurn || replica.Snapshots.Taking.IsOutrun;

    /// <summary>Call it after each entry. Returns false if the next one must wait.</summary>
    public bool NoteApplied()
    {
        long built = replica.State.TakeBuiltBytes();
        if (built == 0) return true;
        _builtInTurn += built;
        replica.Snapshots.Taking.NoteBuilt(built);
        if (!MustWait) return true;
        _hasWaited = true;
        replica.Post(NextTurn);
        return false;
    }

    public void EndTurn() => _builtInTurn = 0;
}
