using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Finishes multi-group transactions on behalf of a client that died or is too slow. Each step is tried once. A
/// transaction that remains unfinished stays overdue and is passed here again. Thread-safe.
/// </summary>
internal sealed class TransactionResolver(StoreNode host, IControlNode node, TimeProvider time)
{
    /// <summary>This many steps fit into a control frame, even with the longest keys.</summary>
    private const int StepsPerCall = 100;

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Dictionary<ulong, TaskCompletionSource<StepsReply?>> _calls = [];

    public async Task ResolveAsync(OpenTransaction[] overdue, StoreLimits limits)
    {
        await FinishPartsAsync([.. overdue.OfType<PreparedPart>()]);
        await FinishCommitsAsync([.. overdue.OfType<CommitRecord>()], limits);
    }

    /// <summary>Applies the steps if this node leads their group. Other nodes do not reply.</summary>
    public async Task ServeAsync(NodeName from, StepsCall call)
    {
        if (host.Find(call.Group) is not { StopReason: null } replica) return;
        GroupReply reply = await replica.WriteOwnAsync(call.Batch);
        if (reply.Status == GroupReplyStatus.Answered) node.Send(from, new StepsReply(call.Call, reply.Answers));
    }

    public void Receive(StepsReply reply)
    {
        lock (_lock) _calls.GetValueOrDefault(reply.Call)?.TrySetResult(reply);
    }

    /// <summary>
    /// Asks the deciding groups for the transactions' outcomes, and commits or aborts the parts accordingly.
    /// </summary>
    private async Task FinishPartsAsync(PreparedPart[] parts)
    {
        Step[] questions = Array.ConvertAll(parts, part =>
        {
            var prepare = TransactionStep.Of(part.Prepare);
            return new Step(
                host.Ranges.Find(prepare.Key), TransactionStep.Resolve(part.Id, prepare.Key, prepare.AbortCounter));
        });
        await SendAsync(questions);
        await SendAsync(
            parts.Zip(questions, (part, question) => question.Answer is AnswerStatus.Ok or AnswerStatus.NotFound
            ? Finishes(part.Id, part.Content.FindBounds(), isCommitted: question.Answer == AnswerStatus.Ok)
            : []).SelectMany(steps => steps));
    }

    /// <summary>Finishes all parts of committed transactions, and only then removes their records.</summary>
    private async Task FinishCommitsAsync(CommitRecord[] records, StoreLimits limits)
    {
        Step[][] finishes = Array.ConvertAll(records, record =>
        {
            List<KeyBounds> parts = [];
            Invariant.Require(KeyBounds.TryReadAll(record.Parts, limits, parts),
                $"the record of transaction {record.Id} has a malformed list of key ranges");
            return parts.SelectMany(bounds => Finishes(record.Id, bounds, isCommitted: true)).ToArray();
        });
        await SendAsync(finishes.SelectMany(steps => steps));
        await SendAsync(records
            .Where((_, i) => finishes[i].All(finish => finish.Answer == AnswerStatus.Ok))
            .Select(record => new Step(
                host.Ranges.Find(record.DecidingKey.AsSpan()), TransactionStep.Forget(record.Id, record.DecidingKey))));
    }

    private IEnumerable<Step> Finishes(TransactionId id, KeyBounds part, bool isCommitted) =>
        host.Ranges.Divide(part.ToRange())
            .Select(piece => new Step(piece.Owner, TransactionStep.Finish(id, piece.Range, isCommitted)));

    private async Task SendAsync(IEnumerable<Step> steps)
    {
        foreach (IGrouping<GroupId, Step> toOneGroup in steps.GroupBy(step => step.To.Group))
        {
            foreach (Step[] some in toOneGroup.Chunk(StepsPerCall))
            {
                if (await CallAsync(some) is not { } reply) break;
                foreach ((Step step, OperationAnswer answer) in some.Zip(OperationAnswer.ReadAll(reply.Answers.Span)))
                    step.Answer = answer.Status;
            }
        }
    }

    /// <summary>Sends steps to all replicas of their group; null if no leader replies in time.</summary>
    private async Task<StepsReply?> CallAsync(Step[] steps)
    {
        var batch = new CommandBatchWriter();
        foreach (Step step in steps) batch.AddUnsessioned(step.Operation);
        var call = new StepsCall(host.NextRandom(), steps[0].To.Group, batch.ToArray());
        var reply = new TaskCompletionSource<StepsReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock) _calls.Add(call.Call, reply);
        try
        {
            foreach (ReplicaPlacement replica in steps[0].To.Replicas) node.Send(replica.Node, call);
            return await Attempt.WithinAsync(reply.Task, null, ReplyTimeout, time);
        }
        finally
        {
            lock (_lock) _calls.Remove(call.Call);
        }
    }

    private sealed record Step(GroupDescriptor To, byte[] Operation)
    {
        /// <summary>Null while the group has not answered.</summary>
        public AnswerStatus? Answer { get; set; }
    }
}
