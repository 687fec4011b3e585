using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Knows on which nodes the group's replicas are, checks who a message is from, tells replicas that were removed, and
/// finds out when this one was. Raft §6; Thesis §4. Belongs to the replica's turn.
/// </summary>
internal sealed class GroupMembers(Replica replica)
{
    private readonly Dictionary<ReplicaId, NodeName> _formerNodes = [];

    // Replicas that no configuration known here names, and the nodes that they wrote from.
    private readonly Dictionary<ReplicaId, NodeName> _strangers = [];
    private Configuration _configuration = replica.Core.Configuration;
    private TimeSpan _askAt = replica.Now + 2 * replica.Options.ElectionTimeout;

    // Why this replica leaves as soon as it can; null while it belongs to the group.
    private string? _leaving;

    // The descriptor in which this replica was looked for last.
    private GroupDescriptor? _checked;

    /// <summary>
    /// Asks whether the sender still belongs to the group. The core ignores this message, but a member answers any
    /// message from a removed replica with a removal notice.
    /// </summary>
    public static RaftMessage MembershipQuestion { get; } = new HeartbeatReply(new Term(1), 0, LogIndex.Zero);

    /// <summary>Messages whose sender was on another node than it said.</summary>
    public long Misplaced { get; private set; }

    /// <summary>
    /// The node of a replica by the configuration in force, or by an earlier one: a replica that was left out is still
    /// told so.
    /// </summary>
    public NodeName? NodeOf(ReplicaId id)
    {
        if (replica.Core.Configuration.TryFind(id, out Member member)) return member.Node;
        return _formerNodes.TryGetValue(id, out NodeName former) ? former : null;
    }

    /// <summary>The same, or the node that a stranger wrote from.</summary>
    public NodeName? AddressOf(ReplicaId id) =>
        NodeOf(id) ?? (_strangers.TryGetValue(id, out NodeName node) ? node : null);

    /// <summary>The replica on a node that may lead: no learner, and none that is leaving.</summary>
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

    /// <summary>Returns false if a message is not for the core: its sender is not who it says, or it told of a
    /// removal.</summary>
    public bool TakesFrom(ReplicaId from, NodeName sender, RaftMessage message)
    {
        if (NodeOf(from) is not { } known)
        {
            _strangers[from] = sender;
        }
        // A node speaks only for its own replicas.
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
        // A silent leader would take the membership question for old news.
        if (message is HeartbeatReply { Round: 0 }) replica.Core.Wake(replica.Now);
        return true;
    }

    /// <summary>
    /// The group goes on without this replica: it leaves as soon as no other replica here needs its log.
    /// </summary>
    public void LeaveFor(string why) => _leaving ??= why;

    /// <summary>
    /// Leaves if the group has removed this replica. An applied configuration that leaves it out is committed, so
    /// nobody needs it any more.
    /// </summary>
    public void LeaveIfRemoved()
    {
        if (replica.StopReason is not null) return;
        GroupDescriptor descriptor = replica.State.Descriptor;
        if (!ReferenceEquals(descriptor, _checked) && descriptor.HasLeft(replica.Id, replica.Host.Name))
            _leaving ??= $"configuration {descriptor.ConfigVersion} is without it";
        _checked = descriptor;
        // Replicas that were split off here need this log until they have snapshots of their own.
        if (_leaving is { } why && !replica.Snapshots.SplitOff.NeedThisLog()) replica.Leave(why);
    }

    /// <summary>
    /// A replica that does not campaign hears nothing if it was removed while it was down, so it asks whether it still
    /// belongs to the group.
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

    /// <summary>A replica whose addition was undone does not know that its id was given to a replica on another
    /// node.</summary>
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
        _leaving = $"{from} says so, by configuration {removed.ConfigurationVersion}";
    }
}
