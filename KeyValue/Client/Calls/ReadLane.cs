using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Batches a client's reads for one group and one consistency level.</summary>
internal sealed class ReadLane(KvClient client, GroupId group, RequestKind kind) : GroupLane(client, group, kind)
{
    private readonly ReadBatchWriter _writer = new();
    private int _lastReplyBytes;

    // A large reply takes long. The lane expects one if its last reply was large, or if the batch holds a scan. Among
    // reads, only a scan has CanMove set to false.
    protected override bool MayTakeLong(IReadOnlyList<PendingOperation> batch) =>
        _lastReplyBytes >= Client.Options.MaxBatchBytes || batch.Any(static operation => !operation.CanMove);

    protected override async Task<Retry?> AttemptAsync(IReadOnlyList<PendingOperation> batch)
    {
        _writer.Reset();
        foreach (PendingOperation operation in batch) _writer.AddAll(operation.Encoded);
        PendingOperation[] sent = [.. batch];

        GroupReply reply = await ExecuteAsync(_writer.ToArray());
        _lastReplyBytes = reply.Answers.Length;
        if (reply.Status == GroupReplyStatus.Malformed)
        {
            foreach (PendingOperation operation in sent)
                operation.Fail(new KeyValueArgumentException("BadArgument",
                    "The group refused the read as malformed or beyond its limits."));
            return null;
        }
        if (reply.Status != GroupReplyStatus.Answered)
        {
            LastProblem = Describe(reply);
            return RetryAfter(reply);
        }
        return Distribute(sent, reply);
    }

    private Retry? Distribute(PendingOperation[] sent, in GroupReply reply)
    {
        OperationAnswer[] answers = OperationAnswer.ReadAll(reply.Answers.Span);
        Invariant.Require(answers.Length == sent.Length,
            $"{Group} gave {answers.Length} answers to {sent.Length} reads");
        int refused = 0;
        var retry = Retry.Later;
        for (int i = 0; i < sent.Length; i++)
        {
            switch (answers[i].Status)
            {
                // The reply had no room for this answer. The read is sent again in the next batch.
                case AnswerStatus.Busy:
                    LastProblem = "the answers to other reads left no room for this answer";
                    refused++;
                    break;
                case AnswerStatus.Frozen:
                    LastProblem = BeingMerged;
                    retry = Retry.Merging;
                    refused++;
                    break;
                case AnswerStatus.WrongRange when sent[i].CanMove:
                    Release(sent[i], answers[i].Descriptor!);
                    break;
                default:
                    sent[i].End(answers[i]);
                    break;
            }
        }
        // If the group refused every read, wait before asking it again.
        return refused == sent.Length ? retry : null;
    }
}
