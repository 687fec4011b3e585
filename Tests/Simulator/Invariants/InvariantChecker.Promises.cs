using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Simulator;

/// <content>Checks that replicas keep their promises (votes and acknowledgements) across restarts.</content>
internal sealed partial class InvariantChecker
{
    /// <summary>Records a vote or an acknowledgement (a promise) at the moment a node sends it.</summary>
    public void NoteSent(NodeName from, MessageAddress address, RaftMessage message)
    {
        _engineWaits.NoteSent(from, address.Group);
        NotePromise(from, address, message, cluster.YoungestReplicaOf(from, address.Group));
    }

    /// <summary>
    /// Like <see cref="NoteSent"/>, for the earlier of two processes that have opened a node's storage. That process
    /// may send a promise late, but must have stored it before the later process opened the storage. So the later
    /// process must know the promise.
    /// </summary>
    public void NoteSentByEarlier(NodeName from, MessageAddress address, RaftMessage message)
    {
        Replica? replica = cluster.EarlierReplicaOf(from, address.Group);
        NotePromise(from, address, message, replica);
        GroupRecord group = Of(address.Group);
        ReplicaRecord record = group.Of(address.From, from);
        // If the later process has not opened the replica yet, BeginLife checks the promise when it does.
        if (record.Birth is not { } birth || cluster.Nodes.GetValueOrDefault(from) != birth.Node) return;
        switch (message)
        {
            case RequestVote request: CheckVoteOfEarlier(address, from, birth, request.Term, address.From); break;
            case RequestVoteReply { Granted: true } reply:
                CheckVoteOfEarlier(address, from, birth, reply.Term, address.To);
                break;
            case AppendEntriesReply reply when replica?.Id == address.From
                && replica.Core.Log.TryTermAt(reply.MatchIndex, out Term term):
                CheckAcknowledgementOfEarlier(group, from, birth, reply.Term, new EntryId(term, reply.MatchIndex));
                break;
            default: break;
        }
    }

    private void CheckVoteOfEarlier(
        MessageAddress address, NodeName node, ReplicaBirth birth, Term term, ReplicaId candidate)
    {
        if (term > birth.Term || (term == birth.Term && birth.VotedFor != candidate))
            violated($"{node} {address.Group} voted in {term} for {candidate} after its storage was opened elsewhere, "
                + $"but the new process started in {birth.Term} with a vote for {birth.VotedFor}");
    }

    private void CheckAcknowledgementOfEarlier(
        GroupRecord group, NodeName node, ReplicaBirth birth, Term term, EntryId acknowledged)
    {
        bool mustHave = term == birth.Term || IsCommitted(group, acknowledged);
        if (term > birth.Term || (mustHave && !birth.Has(acknowledged)))
            violated($"{node} {group.Group} acknowledged {acknowledged} in {term} after its storage was opened "
                + $"elsewhere, but the new process started in {birth.Term} without that entry");
    }

    private static bool IsCommitted(GroupRecord group, EntryId entry) => entry.Index.Value is var index && index > 0
        && index <= (ulong)group.Committed.Count && group.Committed[(int)index - 1].Term == entry.Term;

    private void NotePromise(NodeName from, MessageAddress address, RaftMessage message, Replica? replica)
    {
        ReplicaRecord record = Of(address.Group).Of(address.From, from);
        switch (message)
        {
            case RequestVote request: NoteVote(address, from, record, request.Term, address.From); break;
            case RequestVoteReply { Granted: true } reply:
                NoteVote(address, from, record, reply.Term, address.To);
                break;
            case AppendEntriesReply reply: NoteAcknowledgement(address.From, replica, record, reply); break;
            default: break; // Other messages promise nothing that must survive a crash.
        }
    }

    /// <summary>Raft §5.2: one vote in a term.</summary>
    private void NoteVote(MessageAddress address, NodeName node, ReplicaRecord record, Term term, ReplicaId candidate)
    {
        if (record.Promises.Votes.TryGetValue(term, out ReplicaId other) && other != candidate)
            violated($"{node} {address.Group} voted in {term} for {other} and for {candidate}");
        record.Promises.Votes[term] = candidate;
        if (term > record.Promises.HighestTerm) record.Promises.HighestTerm = term;
    }

    private static void NoteAcknowledgement(
        ReplicaId by, Replica? replica, ReplicaRecord record, AppendEntriesReply reply)
    {
        if (reply.Term > record.Promises.HighestTerm) record.Promises.HighestTerm = reply.Term;
        bool isNewer = reply.Term > record.Promises.AcknowledgedIn
            || (reply.Term == record.Promises.AcknowledgedIn && reply.MatchIndex > record.Promises.Acknowledged.Index);
        if (!isNewer || replica is null || replica.Id != by
            || !replica.Core.Log.TryTermAt(reply.MatchIndex, out Term term)) return;
        record.Promises.AcknowledgedIn = reply.Term;
        record.Promises.Acknowledged = new EntryId(term, reply.MatchIndex);
    }

    /// <summary>
    /// Checks that a reopened replica remembers the promises of its earlier instances. Raft figure 2.
    /// </summary>
    private void BeginLife(GroupRecord group, ReplicaRecord record, NodeName node, Replica replica)
    {
        RaftNode core = replica.Core;
        if (record.IsRetired) violated($"{node} {group.Group} {record.Id} reappeared after its removal or disk loss");
        if (core.Term < record.Promises.HighestTerm)
            violated($"{node} {group.Group} came back in {core.Term}, but had voted or acknowledged entries in "
                + $"{record.Promises.HighestTerm}");
        if (record.Promises.Votes.TryGetValue(core.Term, out ReplicaId vote) && core.VotedFor != vote)
            violated($"{node} {group.Group} came back with a vote for {core.VotedFor} in {core.Term}, but had voted for "
                + $"{vote}");
        EntryId acknowledged = record.Promises.Acknowledged;
        bool mustHave = core.Term == record.Promises.AcknowledgedIn || IsCommitted(group, acknowledged);
        bool has = acknowledged.Index <= core.Log.Compacted.Index
            || (core.Log.TryTermAt(acknowledged.Index, out Term term) && term == acknowledged.Term);
        if (mustHave && !has)
            violated($"{node} {group.Group} came back with a log up to {core.LastEntry}, but had acknowledged "
                + $"{acknowledged} in {record.Promises.AcknowledgedIn}");
        CheckDurable(group, record, node, core);
        record.Merges = MergeState.None;
        record.BeforeTakeOver = null;
        NoteMerges(group, record, node, replica);
        NoteRange(group, node, replica.State.Descriptor);
        record.Life = replica;
        record.Birth = cluster.EarlierOf(node) is null ? null : ReplicaBirth.Of(cluster.Nodes[node], core);
        record.FailedBefore = _failed.GetValueOrDefault(node);
        record.Term = Term.Zero;
        record.Commit = LogIndex.Zero;
        record.Applied = LogIndex.Zero;
        record.Role = Role.Follower;
        record.Log.Last = EntryId.Zero;
    }

    /// <summary>The entries that a replica last considered durable must still be there when it is reopened.</summary>
    private void CheckDurable(GroupRecord group, ReplicaRecord record, NodeName node, RaftNode core)
    {
        LogIndex durable = record.Log.Durable;
        if (record.Life is null || durable <= core.Log.Compacted.Index) return;
        Term before = record.Log.Terms[(int)durable.Value];
        if (!core.Log.TryTermAt(durable, out Term now) || now != before)
            violated($"{node} {group.Group} came back with a log up to {core.LastEntry}, but had considered "
                + $"{new EntryId(before, durable)} durable");
    }

    /// <summary>Raft §5.3 and §6: a majority of each configuration in force must have had a committed entry on disk.
    /// Disks that were lost since then count too.</summary>
    /// <param name="joint">
    /// The joint configuration in the entry, if any. Its own majorities commit the entry, and the group leaves it right
    /// afterwards.
    /// </param>
    private void CheckMajority(GroupRecord group, ulong index, ReplicaRecord by, Core.Configuration? joint)
    {
        CommittedEntry entry = group.Committed[(int)index - 1];
        ReplicaRecord leader = group.Replicas.Values
            .FirstOrDefault(record => record.Role == Role.Leader && record.Term == entry.CommittedIn) ?? by;
        if (joint is null ? IsDecidedBy(leader, IsHeldBy) : IsQuorum(joint, IsHeldBy)) return;
        // The leader may have gone on to a later configuration in an earlier process, which its record does not follow.
        if (joint is null && _earlier.Keys.Any(earlier => earlier.Group == group.Group && earlier.Core.Role == Role.Leader
            && earlier.Core.Term == entry.CommittedIn && IsQuorum(earlier.Core.Configuration, IsHeldBy))) return;
        violated($"{group.Group} committed {new EntryId(entry.Term, new LogIndex(index))}, but only "
            + $"{Describe(group.Replicas.Values.Where(HasOnDisk))} had it on disk, which is not a quorum of "
            + $"{joint ?? leader.Configurations.Now}");

        bool IsHeldBy(Member member) => group.Find(member) is { } record && HasOnDisk(record);

        bool HasOnDisk(ReplicaRecord record) => record.Log.Compacted.Value >= index
            || (record.Log.Durable.Value >= index && record.Log.Terms[(int)index] == entry.Term)
            // An earlier process that is no longer checked may have written the entry and acknowledged it late.
            || cluster.MediumOf(record.Node).Holds(
                group.Group, record.Id, new EntryId(entry.Term, new LogIndex(index)));
    }

    /// <summary>Raft §5.2 and §6: a majority of each configuration in force voted for the leader.</summary>
    private void CheckElection(GroupRecord group, ReplicaRecord leader, RaftNode core)
    {
        if (IsDecidedBy(leader, VotedForIt)) return;
        violated($"{leader.Node} {group.Group} leads in {core.Term}, but only "
            + $"{Describe(group.Replicas.Values.Where(record => VotedForIt(new Member(record.Id, record.Node))))} voted "
            + $"for it, which is not a quorum of {leader.Configurations.Now}");

        bool VotedForIt(Member member) => (member.Id == leader.Id && member.Node == leader.Node)
            || (group.Find(member) is { } record && record.Promises.Votes.TryGetValue(core.Term, out ReplicaId vote)
                && vote == leader.Id);
    }

    private static bool IsDecidedBy(ReplicaRecord record, Func<Member, bool> agrees) =>
        IsQuorum(record.Configurations.Now, agrees) || IsQuorum(record.Configurations.Before, agrees);

    private static bool IsQuorum(Core.Configuration configuration, Func<Member, bool> agrees) =>
        IsMajority(configuration.Voters, agrees)
        && (!configuration.IsJoint || IsMajority(configuration.Outgoing, agrees));

    private static bool IsMajority(IReadOnlyList<Member> voters, Func<Member, bool> agrees) =>
        2 * voters.Count(agrees) > voters.Count;

    private static string Describe(IEnumerable<ReplicaRecord> replicas) =>
        string.Join(' ', replicas.Select(record => $"{record.Id}@{record.Node}"));

    /// <summary>Records that a node's disk was destroyed, so none of its replicas may appear again.</summary>
    public void NoteDestroyed(NodeName node)
    {
        foreach (GroupRecord group in _groups.Values)
        {
            foreach (ReplicaRecord record in group.Replicas.Values.Where(record => record.Node == node))
                record.IsRetired = true;
            foreach (ReplicaPlacement placement in group.Descriptor?.Replicas ?? [])
                if (placement.Node == node) group.Of(placement.Id, node).IsRetired = true;
        }
    }

    private void NoteRetired()
    {
        foreach (GroupRecord group in _groups.Values)
        {
            foreach (ReplicaRecord record in group.Replicas.Values)
            {
                if (record.IsRetired || !cluster.Nodes.TryGetValue(record.Node, out StoreNode? node)) continue;
                // The removal may not be durable yet, so require it in two checks in a row. By the second check it is
                // either durable, or the disk is reported as stalled.
                bool isGone = node.Storage is { Failure: null, StalledFor.Ticks: 0 }
                    && node.Storage.FindReplica(group.Group).Removed >= record.Id;
                record.IsRetired = isGone && record.IsRetiring;
                record.IsRetiring = isGone;
            }
        }
    }
}
