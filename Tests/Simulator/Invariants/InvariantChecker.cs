using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>
/// Compares every replica, after every step, with what was seen of its group before. A term has one leader, elected by
/// a majority of each configuration in force. Terms, commit indexes and the controller's map never go back. Logs that
/// agree in an entry agree before it. A committed entry never changes, is on the disks of such a majority, and is in
/// every later leader's log. Votes and acknowledgements survive crashes. Removed replicas never return. Equal entries
/// give equal states. Ranges have no overlap or gap. A frozen group does not change, and a merge moves all of it or
/// nothing. A silent leader has no lease. If a node's storage is open twice, the later process owns the replicas, and
/// the earlier process must make no new promises.
/// </summary>
/// <param name="groups">The initial number of groups.</param>
internal sealed partial class InvariantChecker(
    StoreCluster cluster, int groups, SimulationTrace trace, Action<string> violated)
{
    private static readonly TimeSpan RareInterval = TimeSpan.FromMilliseconds(100);

    private readonly SortedDictionary<GroupId, GroupRecord> _groups = [];
    private readonly Dictionary<Replica, (GroupRecord Group, ReplicaRecord Record)> _lives = [];
    private readonly Dictionary<Replica, ReplicaRecord> _earlier = [];
    private readonly EngineWaits _engineWaits = new(cluster, violated);
    private readonly Queue<(GroupRecord Group, ulong Index, ReplicaRecord By, Core.Configuration? Joint)> _unchecked = [];

    // The number of failed operations on each node's disk or database at the last check.
    private readonly Dictionary<NodeName, long> _failed = [];
    private long _failedInAll;
    private TimeSpan _rareAt;

    /// <summary>The committed entries of all groups.</summary>
    public long Commits => _groups.Values.Sum(group => (long)group.Committed.Count);

    /// <summary>The number of elections in all groups, not counting each group's first election.</summary>
    public int Elections => _groups.Values.Sum(group => Math.Max(0, group.Leaders.Count - 1));

    /// <summary>How often the leader of an idle group stopped sending heartbeats.</summary>
    public int Silences { get; private set; }

    /// <summary>How many replicas became voters, not counting each group's initial voters.</summary>
    public int Moves => _groups.Values.Sum(group => Math.Max(0, group.Voters.Count - 3));

    public Outages Outages { get; } = new(cluster, RareInterval);

    public void Check()
    {
        foreach ((NodeName node, Replica replica) in cluster.TakeReplicasThatMayHaveChanged()) Check(node, replica);
        foreach ((NodeName node, StoreNode earlier) in cluster.Earlier)
            foreach (Replica replica in cluster.EarlierReplicasOf(node)) CheckEarlier(node, earlier, replica);
        // Majorities can be checked only after all replicas were seen.
        while (_unchecked.TryDequeue(out var committed))
            CheckMajority(committed.Group, committed.Index, committed.By, committed.Joint);
        NoteFailedOperations();
        if (_rangesChanged) CheckRanges();
        if (cluster.Time.Now < _rareAt) return;
        _rareAt = cluster.Time.Now + RareInterval;
        NoteRetired();
        CheckMap();
        foreach (GroupDescriptor range in Ranges)
            Outages.Sample(range, new LogIndex((ulong)Of(range.Group).Committed.Count));
    }

    /// <summary>
    /// Records how many storage operations have failed on each node. This runs after every step and failures are rare,
    /// so it first checks whether the total has changed.
    /// </summary>
    private void NoteFailedOperations()
    {
        long failed = 0;
        foreach (ISimulatedMedium disk in cluster.Disks.Values) failed += disk.FailedOperations;
        foreach (ISimulatedMedium database in cluster.Databases.Values) failed += database.FailedOperations;
        if (failed == _failedInAll) return;
        _failedInAll = failed;
        foreach (NodeName name in cluster.AllNames) _failed[name] = cluster.MediumOf(name).FailedOperations;
    }

    private GroupRecord Of(GroupId group)
    {
        if (!_groups.TryGetValue(group, out GroupRecord? record)) _groups[group] = record = new GroupRecord(group);
        return record;
    }

    private void Check(NodeName node, Replica replica)
    {
        // The replica's stored state cannot be inspected yet.
        if (replica.AwaitsBase) return;
        if (_lives.TryGetValue(replica, out (GroupRecord Group, ReplicaRecord Record) known)
            && known.Record.Life == replica && known.Record.Turns == replica.Turns) return;
        if (known.Record is null)
        {
            GroupRecord of = Of(replica.Group);
            known = _lives[replica] = (of, of.Of(replica.Id, node));
        }
        (GroupRecord group, ReplicaRecord record) = known;
        record.Turns = replica.Turns;
        _engineWaits.Check(node, replica);
        if (!replica.HasCurrentSummary) violated($"{node} {group.Group} shows other threads an outdated summary");
        RaftNode core = replica.Core;
        record.Configurations = (record.Configurations.Now, core.Configuration);
        if (record.Life != replica) BeginLife(group, record, node, replica);
        if (replica.StopReason is not null) CheckStop(node, cluster.Nodes[node], replica, record);
        record.Log.Durable = core.DurableIndex;
        record.Log.Compacted = core.Log.Compacted.Index;
        bool isSilent = core.IsSilent && core.Role == Role.Leader;
        if (isSilent && !record.IsSilent) Silences++;
        record.IsSilent = isSilent;
        // Passing zero asks about the time of the core's last input. A core without a lease then has none later.
        if (isSilent && core.HasLease(TimeSpan.Zero)) violated($"{node} {group.Group} is silent and has a lease");
        if (core.LastApplied != record.Applied) NoteState(group, record, node, replica);
        if (core.Term == record.Term && core.CommitIndex == record.Commit && core.Role == record.Role
            && core.LastEntry == record.Log.Last) return;

        // Check the term first, because the other checks depend on it.
        if (core.Term < record.Term) violated($"{node} {group.Group} went back from {record.Term} to {core.Term}");
        if (core.CommitIndex < record.Commit)
            violated($"{node} {group.Group}'s commit went back from {record.Commit} to {core.CommitIndex}");
        if (core.LastEntry != record.Log.Last) NoteLog(group, record, node, core);
        if (core.CommitIndex > record.Commit) NoteCommits(group, record, node, core);
        if (core.Role == Role.Leader && (record.Role != Role.Leader || core.Term != record.Term))
            NoteLeader(group, record, node, core);
        record.Term = core.Term;
        record.Commit = core.CommitIndex;
        record.Role = core.Role;
        record.Log.Last = core.LastEntry;
    }

    /// <summary>
    /// Checks only the applied state of a replica in the earlier of a node's two processes. Committed entries are the
    /// same everywhere, but the rest of its log may be obsolete.
    /// </summary>
    private void CheckEarlier(NodeName node, StoreNode earlier, Replica replica)
    {
        if (replica.AwaitsBase) return;
        if (!_earlier.TryGetValue(replica, out ReplicaRecord? record))
            _earlier[replica] = record = new ReplicaRecord(replica.Id, node);
        if (record.Turns == replica.Turns) return;
        record.Turns = replica.Turns;
        CheckStop(node, earlier, replica, record);
        if (replica.Core.LastApplied != record.Applied) NoteState(Of(replica.Group), record, node, replica);
    }

    /// <summary>Checks that a replica stopped only because it was fenced, or because its node or disk failed.</summary>
    private void CheckStop(NodeName node, StoreNode host, Replica replica, ReplicaRecord record)
    {
        // A snapshot file error stops only its replica, not the node. A fenced replica reports "stopped", not "failed".
        // A replica can be split off after its node's engine has failed.
        long failedBefore = host.States.Engine?.Failure is null ? record.FailedBefore : 0;
        if (replica.Status.Role == "failed" && host.Storage.Failure is null
            && !(cluster.MediumOf(node).FailedOperations > failedBefore
                && replica.StopReason!.StartsWith("its storage failed", StringComparison.Ordinal)))
            violated($"{node} {replica.Group} {replica.Status.Role}: {replica.StopReason}");
    }

    /// <summary>Raft §5.3: an entry has the same predecessor in every log.</summary>
    private void NoteLog(GroupRecord group, ReplicaRecord record, NodeName node, RaftNode core)
    {
        RaftLog log = core.Log;
        List<Term> seen = record.Log.Terms;
        ulong last = log.LastIndex.Value;
        while ((ulong)seen.Count <= last) seen.Add(Term.Zero);
        for (ulong index = last; index > log.Compacted.Index.Value; index--)
        {
            ref readonly LogEntry entry = ref log[new LogIndex(index)];
            // This entry and all earlier ones are unchanged since the last check.
            if (index <= record.Log.Last.Index.Value && seen[(int)index] == entry.Term) break;
            seen[(int)index] = entry.Term;
            log.TryTermAt(entry.Index.Previous(), out Term before);
            uint checksum = ChecksumOf(entry);
            if (!group.Entries.TryAdd(entry.Id, (before, checksum))
                && group.Entries[entry.Id] is var known && (known.Checksum != checksum || known.Before != before))
                violated($"{node} {group.Group} has a conflicting entry {entry.Id}: it follows {before} with "
                    + $"checksum {checksum:x8}, but earlier followed {known.Before} with checksum {known.Checksum:x8}");
        }
        if (log.Compacted.Index.Value is > 0 and var compacted && compacted < (ulong)seen.Count)
            seen[(int)compacted] = log.Compacted.Term;
    }

    /// <summary>Raft §5.4.3: all replicas commit the same entry at an index.</summary>
    private void NoteCommits(GroupRecord group, ReplicaRecord record, NodeName node, RaftNode core)
    {
        List<CommittedEntry> committed = group.Committed;
        for (ulong index = record.Commit.Value + 1; index <= core.CommitIndex.Value; index++)
        {
            var at = new LogIndex(index);
            var id = new EntryId(core.Log.TryTermAt(at, out Term term) ? term : Term.Zero, at);
            if (!group.Entries.TryGetValue(id, out (Term Before, uint Checksum) entry))
            {
                // The entry came in a snapshot, or was committed and compacted in one step. Another replica has it.
                if (index > (ulong)committed.Count) committed.Add(CommittedEntry.Unseen);
                continue;
            }
            var present = new CommittedEntry(term, entry.Checksum, core.Term);
            if (index > (ulong)committed.Count) committed.Add(present);
            else if (committed[(int)index - 1] == CommittedEntry.Unseen) committed[(int)index - 1] = present;
            else
            {
                CommittedEntry known = committed[(int)index - 1];
                if (known.Term != term || known.Checksum != entry.Checksum)
                    violated($"{node} {group.Group} committed {id} where a different entry of {known.Term} was "
                        + "committed before");
                continue;
            }
            _unchecked.Enqueue((group, index, record, JointAt(core.Log, at)));
        }
    }

    /// <summary>The joint configuration in an entry; null if the entry holds none, or was compacted.</summary>
    private static Core.Configuration? JointAt(RaftLog log, LogIndex index)
    {
        if (index <= log.Compacted.Index || log[index].Kind != EntryKind.Configuration) return null;
        Invariant.Require(Core.Configuration.TryDecode(log[index].Payload.Span, out Core.Configuration configuration),
            $"the configuration at {index} cannot be read");
        return configuration.IsJoint ? configuration : null;
    }

    /// <summary>
    /// Raft §5.2 and §5.4: a term has one leader, whose log holds all entries committed in earlier terms.
    /// </summary>
    private void NoteLeader(GroupRecord group, ReplicaRecord record, NodeName node, RaftNode core)
    {
        trace.Note($"{node} leads {group.Group} in {core.Term}");
        if (group.Leaders.TryGetValue(core.Term, out NodeName other) && other != node)
            violated($"{other} and {node} both led {group.Group} in {core.Term}");
        group.Leaders[core.Term] = node;
        CountIfDeciding(group);
        CheckElection(group, record, core);
        for (int i = group.Committed.Count - 1; i >= 0; i--)
        {
            if (group.Committed[i].CommittedIn >= core.Term || group.Committed[i] == CommittedEntry.Unseen) continue;
            var id = new EntryId(group.Committed[i].Term, new LogIndex((ulong)i + 1));
            bool isThere = id.Index < core.Log.Compacted.Index
                || (core.Log.TryTermAt(id.Index, out Term term) && term == id.Term);
            if (!isThere) violated($"{node} leads {group.Group} in {core.Term} without the committed {id}");
            // Logs that agree in this entry also agree in all earlier ones.
            break;
        }
    }

    private static uint ChecksumOf(in LogEntry entry) => Crc32C.Compute(entry.Payload.Span) ^ ((uint)entry.Kind << 24);
}
