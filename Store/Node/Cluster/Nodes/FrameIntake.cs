using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Checks frames from other nodes and hands their messages to the replicas that they name. A leader's message to a
/// replica that this node does not have yet creates the replica. A message to a replica that was removed from this node
/// is dropped.
/// </summary>
internal sealed class FrameIntake(StoreNode node, ILogger logger)
{
    private long _refused;
    private long _late;

    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>The number of messages that arrived for replicas already removed from this node.</summary>
    public long Late => Interlocked.Read(ref _late);

    public void Receive(ReadOnlySpan<byte> frame, FormationRecord record)
    {
        FrameStatus status = FrameReader.TryOpen(frame, out FrameHeader header, out FrameReader reader);
        if (status != FrameStatus.Ok)
        {
            Refuse($"frame: {status}");
            return;
        }
        if (FindSender(header, record) is not { } sender)
        {
            RefuseStranger("frame", header);
            return;
        }
        node.Liveness.Heard(sender);
        // Drop the messages, as if the network had lost them.
        if (!node.Folders.SpeaksWith(sender)) return;
        while (reader.TryReadNext(out MessageAddress address, out RaftMessage? message, out status))
        {
            if (status != FrameStatus.Ok || message is null) Refuse($"message from {sender}: {status}");
            else if (address.From.IsNone || address.To.IsNone || address.From == address.To)
                RefuseAddress(sender, address);
            else Take(sender, address, message, record);
        }
    }

    public void ReceiveLiveness(ReadOnlySpan<byte> frame, FormationRecord record)
    {
        FrameStatus status = LivenessFrame.TryDecode(frame, out LivenessFrame decoded);
        FrameHeader header = decoded.Header;
        if (status != FrameStatus.Ok) Refuse($"liveness frame: {status}");
        else if (FindSender(header, record) is not { } sender)
            RefuseStranger("liveness frame", header);
        else node.Liveness.Heard(sender, decoded.BootNonce, decoded.Sequence);
    }

    /// <summary>Does nothing on a node without a controller.</summary>
    public void ReceiveControl(ReadOnlySpan<byte> frame, FormationRecord record)
    {
        if (node.Control is not { } control) return;
        FrameStatus status = ControlFrame.TryDecode(frame, out FrameHeader header, out ControlMessage? message);
        if (status != FrameStatus.Ok || message is null) Refuse($"control frame: {status}");
        else if (FindSender(header, record) is { } sender) control.Take(sender, message);
        // Check for an expelled node first. If it got the usual removal notice, it would delete its data, which may be
        // the only copy.
        else if (node.Folders.TurnAwayIfExpelled(header.From)) return;
        else if (IsForThis(header, record) && control.FindRemoved(header.From) is { } removed)
            control.TakeFromRemoved(removed, message);
        else if (message is Newcomer newcomer && control.TryTakeNewcomer(header, newcomer)) return;
        else if (!IsForThis(header, record) || !control.TryTakeFromIntroduced(header.From, message))
            RefuseStranger("control frame", header);
    }

    /// <summary>Takes a frame while this node waits for a member to check its folder. That member may be a newcomer.</summary>
    public void ReceiveWhileWaiting(ReadOnlySpan<byte> frame)
    {
        if (ControlFrame.TryDecode(frame, out FrameHeader header, out ControlMessage? message) != FrameStatus.Ok
            || message is not Newcomer newcomer) return;
        node.Folders.ChangeMembersWhileWaiting(record =>
            node.MissedJoins.TryAccept(header, newcomer, record, record.Meta ?? MetaGroup.FormedBy(record))
                ? newcomer.AddTo(record.Members, header.From)
                : record.Members);
    }

    /// <summary>
    /// The node that sent a frame. Null if the sender is not another node of this cluster, or if the frame is not for
    /// this node.
    /// </summary>
    private NodeName? FindSender(in FrameHeader header, FormationRecord record) =>
        IsForThis(header, record) && node.Directory.NodeOf(header.From) is { } sender && sender != node.Name
            ? sender
            : null;

    private bool IsForThis(in FrameHeader header, FormationRecord record) =>
        header.Cluster == record.Cluster && header.To == node.Storage.StoreId;

    private void Take(NodeName sender, in MessageAddress address, RaftMessage message,
        FormationRecord record)
    {
        Replica? live = node.Find(address.Group);
        if (live is { StopReason: null } && live.Id == address.To)
        {
            live.Deliver(address.From, sender, message);
            return;
        }
        OwnReplica? own = node.FindOwn(address.Group);
        if (own?.Id == address.To)
        {
            // A failed replica will never open again, so a removal notice deletes it now. Any other replica must be open
            // before it is removed, because a group that was split off from it may still need its log.
            if (message is ReplicaRemoved && live is { Phase: ReplicaPhase.Failed })
                node.Retire(address.Group, address.To);
            else KeepOrDrop(sender, address, message);
        }
        else if (address.To <= node.Storage.FindReplica(address.Group).Removed)
        {
            Interlocked.Increment(ref _late);
        }
        // A message from a leader may create a replica. So may one from a candidate, in case the leader failed before
        // all replicas existed. Any other message is misaddressed.
        else if (!MakesReplica(address.Group, message) || address.To < own?.Id || WasFormedElsewhere(record, address))
        {
            RefuseAddress(sender, address);
        }
        else if (own is null)
        {
            node.Create(address.Group, address.To);
            KeepOrDrop(sender, address, message);
        }
        // The group has given this node a new replica, so it has removed the old one. The old replica is empty and can
        // be deleted at once; a later message creates the new one.
        else if (own is { Start: null, Base: null } && live is { StopReason: null, HoldsNothing: true }
            && live.Id == own.Id)
        {
            node.Retire(address.Group, own.Id);
        }
        // A group has only one replica per node, so the old replica was removed and does not know it yet. It may be
        // deleted only after a member confirms the removal. Members answer any message from a removed replica with that
        // confirmation, so send a message on the old replica's behalf.
        else
        {
            node.Send(sender, new MessageAddress(address.Group, own.Id, address.From), GroupMembers.MembershipQuestion);
            node.FlushLinks();
        }
    }

    /// <summary>
    /// Takes a message to a replica that is not open. A pre-vote waits for it, because the replicas of a new group open
    /// at almost the same time, and callers wait for its first election.
    /// </summary>
    private void KeepOrDrop(NodeName sender, in MessageAddress address, RaftMessage message)
    {
        if (message is PreVote preVote) node.KeepUntilOpen(new EarlyPreVote(sender, address, preVote));
    }

    private bool MakesReplica(GroupId group, RaftMessage message) => message switch
    {
        AppendEntries or Heartbeat or SnapshotChunk => true,
        PreVote or RequestVote => node.MayVoteFromNothing(group),
        _ => false,
    };

    /// <summary>
    /// Whether the formation record places this replica on another node. A replica never changes its node.
    /// </summary>
    private bool WasFormedElsewhere(FormationRecord record, MessageAddress address) =>
        record.Groups.FirstOrDefault(group => group.Group == address.Group) is { } formed
        && formed.Replicas.Any(replica => replica.Id == address.To && replica.Node != node.Name);

    private void RefuseStranger(string what, in FrameHeader header)
    {
        bool isExpelled = node.Folders.TurnAwayIfExpelled(header.From);
        string sender = isExpelled ? "expelled store" : "store";
        Refuse($"{what} of cluster {header.Cluster} from {sender} {header.From} to store {header.To}");
    }

    private void RefuseAddress(NodeName sender, in MessageAddress address) =>
        Refuse($"message from {sender} for {address.Group}, {address.From} to {address.To}");

    private void Refuse(string what)
    {
        long count = Interlocked.Increment(ref _refused);
        // A flood of wrong frames must not become a flood of log lines: the first one is logged, then every thousandth.
        if (count % 1000 == 1) IntakeLog.Refused(logger, node.Name, what, count);
    }
}

internal static partial class IntakeLog
{
    [LoggerMessage(40, LogLevel.Warning, "{Node}: refused {What} ({Count} so far)")]
    public static partial void Refused(ILogger logger, NodeName node, string what, long count);
}
