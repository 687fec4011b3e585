using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Holds a leader's new writes back until a backup has reached all other leaders. Used only within the replica's turn.
/// </summary>
/// <remarks>
/// The timer only limits how long writers wait; correctness does not depend on it. If it expires, writes resume, and
/// the first of them invalidates the hold.
/// </remarks>
internal sealed class WriteHold(Replica replica)
{
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(60);

    private readonly Queue<RequestInput> _held = new();
    private readonly TurnTimer _timer = new(replica);

    // Invariant: non-null only if this leader has proposed no change since it began holding writes for this image.
    private (ulong Image, Term Term)? _unchanged;

    public bool IsOn { get; private set; }

    /// <summary>The entry that ended the last hold.</summary>
    public (ulong Image, Task<GroupReply> Applied)? LastPin { get; private set; }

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
    /// Proposes the entry that pins the backup's image, then releases the held writes. Returns false if the hold is no
    /// longer valid. The entry commits only if no other leader has committed an entry before it.
    /// </summary>
    public bool End(ReplicaNote pin)
    {
        bool isUnchanged = _unchanged == (pin.Image, replica.Core.Term);
        if (isUnchanged) LastPin = (pin.Image, replica.ProposeOwn(pin.Encode()));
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
