using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Finds out which groups have committed nothing since their last mark, with one request to each node. Every committed entry
/// is in the log of some replica of each majority. So a group is quiet if a majority of the voters that it had at its mark
/// have no later entry. The word of a leader alone is not enough, because it may have been deposed.
/// </summary>
internal sealed class QuietSurvey
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<GroupId, (MarkSummary Mark, HashSet<ReplicaId> Agreeing)> _open;
    private readonly HashSet<GroupId> _quiet = [];
    private readonly FaultPoints _faults;
    private int _awaitedNodes;

    private QuietSurvey(IEnumerable<MarkSummary> marks, FaultPoints faults) =>
        (_open, _faults) = (marks.ToDictionary(mark => mark.Descriptor.Group, mark => (mark, new HashSet<ReplicaId>())), faults);

    /// <summary>An open transaction depends on other groups, and a joint configuration has two majorities.</summary>
    public static bool MayBeQuiet(MarkSummary mark, FaultPoints faults) =>
        (mark.Image is { Prepared: [], Committed: [] } || faults.Has(FaultPoint.OpenTransactionCountsAsQuiet))
        && mark.Descriptor.Replicas.All(replica => replica.Role is ReplicaRole.Voter or ReplicaRole.Learner);

    /// <summary>Returns the groups that are quiet. It does not wait for nodes whose answers it does not need.</summary>
    public static async Task<HashSet<GroupId>> RunAsync(KvClient client, IReadOnlyCollection<MarkSummary> marks, FaultPoints faults)
    {
        var survey = new QuietSurvey(marks, faults);
        // Any replica of a node answers for all of them.
        (NodeName Node, GroupId Group)[] nodes = [.. marks
            .SelectMany(mark => mark.Descriptor.Replicas, (mark, replica) => (replica.Node, mark.Descriptor.Group))
            .DistinctBy(place => place.Node)];
        survey._awaitedNodes = nodes.Length;
        foreach ((NodeName node, GroupId group) in nodes) _ = survey.AskAsync(client, node, group);
        if (nodes is not []) await survey._ended.Task;
        lock (survey._lock) return [.. survey._quiet];
    }

    private async Task AskAsync(KvClient client, NodeName node, GroupId group)
    {
        List<LogEnd> ends = [];
        try
        {
            GroupReply reply = await client.Connection.ExecuteAsync(group, LogEndsRequest.To(node));
            if (reply.Status == GroupReplyStatus.Answered) ends = LogEndsRequest.Decode(reply.Answers.Span);
        }
        finally
        {
            // If the node did not answer, its groups count as changed. That is safe.
            lock (_lock)
            {
                ends.ForEach(Note);
                if (--_awaitedNodes == 0 || _open.Count == 0) _ended.TrySetResult();
            }
        }
    }

    private void Note(LogEnd end)
    {
        if (!_open.TryGetValue(end.Group, out (MarkSummary Mark, HashSet<ReplicaId> Agreeing) group)) return;
        if (end.Index <= group.Mark.Index)
        {
            ReplicaPlacement[] voters = [.. group.Mark.Descriptor.Replicas.Where(replica => replica.Role == ReplicaRole.Voter)];
            if (Array.Exists(voters, voter => voter.Id == end.Replica)) group.Agreeing.Add(end.Replica);
            if (2 * group.Agreeing.Count <= voters.Length && !_faults.Has(FaultPoint.QuietByOneReplica)) return;
            _quiet.Add(end.Group);
        }
        _open.Remove(end.Group);
    }
}
