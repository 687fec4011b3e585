using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Tracks the nodes of the group's replicas and checks the sender of each message. It notifies removed replicas, and
/// detects this replica's own removal. Raft §6; Thesis §4. Used only within the replica's turn.
/// </summary>
internal sealed class GroupMembers(Replica replica)
{
    private readonly Dictionary<ReplicaId, NodeName> _formerNodes = [];

    // Senders that are not in any configuration known here, and the nodes that their messages came from.
    private readonly Dictionary<ReplicaId, NodeName> _strangers = [];
    private Configuration _configuration = replica.Core.Configuration;
    private TimeSpan _askAt = replica.Now + 2 * replica.Options.ElectionTimeout;

    // The reason why this replica must leave its group as soon as it can; null while it is a member.
    private string? _leaving;

    // The last descriptor that was checked for this replica's removal.
    private GroupDescriptor? _checked;

    /// <summary>
    /// Asks whether the sender still belongs to the group. The core ignores this message, but a member answers any
    /// message from a removed replica with a removal notice.
    /// </summary>
    public static RaftMessage MembershipQuestion { get; } = new HeartbeatReply(new Term(1), 0, LogIndex.Zero);

    /// <summary>How many messages came from a node that does not hold the sending replica.</summary>
    public long Misplaced { get; private set; }

    /// <summary>
    /// A replica's node in the current configuration or an earlier one. Earlier ones count so that a removed replica
    /// can still be notified.
    /// </summary>
    public NodeName? NodeOf(ReplicaId id)
    {
        if (replica.Core.Configuration.TryFind(id, out Member member)) return member.Node;
        return _formerNodes.TryGetValue(id, out NodeName former) ? former : null;
    }

    /// <summary>
    /// A replica's node or, if no known configuration names the replica, the node that its messages came from.
    /// </summary>
    public NodeName? AddressOf(ReplicaId id) =>
        NodeOf(id) ?? (_strangers.TryGetValue(id, out NodeName node) ? node : null);

    /// <summary>
    /// The voter on a node; null if there is none. Learners and leaving voters cannot lead, so they do not count.
    /// </summary>
    public ReplicaId? VoterOn(NodeName node)
    {
        foreach (Member voter in replica.Core.Configuration.Voters)
            if (voter.Node == node) return voter.Id;
        return null;
    }

    public void OnConfiguration(ConfigurationInForce change)
    {
        foreach (Member member in _configuration.Members) _formerNodes[member.Id] = member.Node;
        _configuration = change.Configuration;
        _strangers.Clear();
        ReplicaLog.ConfigurationChanged(replica.Logger, replica.Host.Name, replica.Group, replica.Id,
            change.Configuration, change.Index, change.IsCommitted ? "committed" : "not committed");
    }

    /// <summary>
    /// Returns false if the core must not get a message, because it came from the wrong node or is a removal notice.
    /// </summary>
    public bool TakesFrom(ReplicaId from, NodeName sender, RaftMessage message)
    {
        if (NodeOf(from) is not { } known)
        {
            _strangers[from] = sender;
        }
        // A node may send messages only for replicas that it hosts.
        else if (known != sender)
        {
            Misplaced++;
            TellIfElsewhere(from, sender, message);
            return false;
        }
        if (message is ReplicaRemoved removed)
        {
            OnRemoved(from, removed);
            return false;
        }
        TellIfRemoved(from);
        // Wake up, because a silent leader would treat the membership question as a late reply.
        if (message is HeartbeatReply { Round: 0 }) replica.Core.Wake(replica.Now);
        return true;
    }

    /// <summary>Marks this replica as removed. It leaves as soon as no other replica here needs its log.</summary>
    public void LeaveFor(string why) => _leaving ??= why;

    /// <summary>
    /// Leaves the group if this replica was removed. A configuration that has been applied is committed, so if it omits
    /// this replica, the group no longer needs the replica.
    /// </summary>
    public void LeaveIfRemoved()
    {
        if (replica.StopReason is not null) return;
        GroupDescriptor descriptor = replica.State.Descriptor;
        if (!ReferenceEquals(descriptor, _checked) && descriptor.HasLeft(replica.Id, replica.Host.Name))
            _leaving ??= $"configuration {descriptor.ConfigVersion} no longer includes it";
        _checked = descriptor;
        // Replicas that were split off here need this log until they have snapshots of their own.
        if (_leaving is { } why && !replica.Snapshots.SplitOff.NeedThisLog()) replica.Leave(why);
    }

    /// <summary>
    /// Makes a non-voter without a leader ask whether it still belongs to the group. It never campaigns, so it would
    /// otherwise not find out that it was removed while it was down.
    /// </summary>
    public void Tick()
    {
        RaftNode core = replica.Core;
        TimeSpan now = replica.Now;
        bool hears = !core.Leader.IsNone || core.Configuration.IsVoter(replica.Id) || core.Role != Role.Follower;
        if (!hears && now < _askAt) return;
        _askAt = now + 2 * replica.Options.ElectionTimeout;
        if (hears) return;
        foreach (Member member in core.Configuration.Members)
            if (member.Id != replica.Id) replica.Send(member.Id, MembershipQuestion);
        foreach (ReplicaId stranger in _strangers.Keys) replica.Send(stranger, MembershipQuestion);
    }

    /// <summary>
    /// Answers any message from a removed replica with a removal notice, since it may have been down when it was
    /// removed.
    /// </summary>
    private void TellIfRemoved(ReplicaId from)
    {
        Configuration configuration = replica.Core.Configuration;
        if (!replica.Core.IsConfigurationCommitted || configuration.IsJoint || !configuration.HasLeft(from)) return;
        replica.Send(from, new ReplicaRemoved(replica.Core.Term, configuration.Version));
    }

    /// <summary>
    /// Sends a removal notice to a replica whose addition to the group was rolled back. That replica does not know that
    /// its id has since been given to a replica on another node.
    /// </summary>
    private void TellIfElsewhere(ReplicaId from, NodeName sender, RaftMessage message)
    {
        Configuration configuration = replica.Core.Configuration;
        if (message is ReplicaRemoved || !replica.Core.IsConfigurationCommitted || configuration.IsJoint
            || !configuration.TryFind(from, out Member member) || member.Node == sender)
            return;
        replica.Host.Send(sender, new MessageAddress(replica.Group, replica.Id, from),
            new ReplicaRemoved(replica.Core.Term, configuration.Version));
    }

    private void OnRemoved(ReplicaId from, ReplicaRemoved removed)
    {
        if (removed.ConfigurationVersion <= replica.State.Descriptor.ConfigVersion) return;
        _leaving = $"{from} reported its removal in configuration {removed.ConfigurationVersion}";
    }
}
