using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Holds a leader's new writes back until a backup has reached all other leaders. Belongs to the replica's turn.
/// </summary>
/// <remarks>
/// The clock only limits how long writers wait; correctness does not depend on it. If the time runs out, the next write
/// makes the hold invalid.
/// </remarks>
internal sealed class WriteHold(Replica replica)
{
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(60);

    private readonly Queue<RequestInput> _held = new();
    private readonly TurnTimer _timer = new(replica);

    // Invariant: set only while this leader has proposed no change since the hold for that image began.
    private (ulong Image, Term Term)? _unchanged;

    public bool IsOn { get; private set; }

    /// <summary>Returns false if this replica does not lead.</summary>
    public bool Begin(ulong image)
    {
        if (!replica.Maintenance.CanPropose) return false;
        _unchanged = (image, replica.Core.Term);
        // A second backup must not make the pause longer.
        if (!IsOn) _timer.Set(Longest, Release);
        IsOn = true;
        return true;
    }

    /// <summary>
    /// Proposes to pin the image ahead of the held writes, and releases them. Returns false if the hold is no longer
    /// valid. The entry commits only if no other leader has committed an entry before it.
    /// </summary>
    public bool End(ulong image)
    {
        bool isUnchanged = _unchanged == (image, replica.Core.Term);
        if (isUnchanged) _ = replica.ProposeOwn(new ReplicaNote(NoteKind.Pin, image).Encode());
        Release();
        return isUnchanged;
    }

    public bool TryHold(RequestInput write)
    {
        if (IsOn) _held.Enqueue(write);
        return IsOn;
    }

    public void NoteProposal()
    {
        if (_unchanged is not null && !replica.Faults.Has(FaultPoint.ImagePinnedAfterWrites)) _unchanged = null;
    }

    public void Release()
    {
        IsOn = false;
        _timer.Cancel();
        while (_held.TryDequeue(out RequestInput? write)) replica.Post(write);
    }
}
