namespace Orleans.Raft.Core;

/// <summary>Collects work for the driver, and holds back messages until the term and vote are durable.</summary>
internal sealed class Outbox
{
    private readonly List<OutboundMessage> _held = [];

    // Double buffering: the driver reads this Ready while Next is being filled.
    private Ready _taken = new();

    public Ready Next { get; private set; } = new();

    public bool HasWork => Next.Messages.Count > 0 || Next.ReadsReady.Count > 0 || Next.ReadsFailed.Count > 0
        || Next.SnapshotsToSend.Count > 0 || Next.RoundToConfirm != 0 || Next.Configuration is not null;

    public bool HasHeld => _held.Count > 0;

    public void Send(ReplicaId to, RaftMessage message) => Next.Messages.Add(new OutboundMessage(to, message));

    /// <summary>
    /// Holds a message until the term and vote are durable. It replaces any held message of the same type to the same
    /// replica, so that messages do not pile up while the disk is slow.
    /// </summary>
    public void Hold(ReplicaId to, RaftMessage message)
    {
        Type kind = message.GetType();
        _held.RemoveAll(held => held.To == to && held.Message.GetType() == kind);
        _held.Add(new OutboundMessage(to, message));
    }

    public void ReleaseHeld()
    {
        Next.Messages.AddRange(_held);
        _held.Clear();
    }

    public void DropHeld() => _held.Clear();

    public void DropHeldVoteRequests() => _held.RemoveAll(held => held.Message is RequestVote);

    /// <summary>Hands out the collected work. Valid until the next call.</summary>
    public Ready Take(PersistRequest? write)
    {
        Next.Write = write;
        (Next, _taken) = (_taken, Next);
        Next.Clear();
        return _taken;
    }
}
