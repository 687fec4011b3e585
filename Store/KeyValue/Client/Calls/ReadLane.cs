using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Batches a client's reads for one group and one consistency level.</summary>
internal sealed class ReadLane(KvClient client, GroupId group, RequestKind kind) : GroupLane(client, group, kind)
{
    private PendingOperation[] _sent = [];
    private int _lastReplyBytes;
    private bool _hasScan;

    /// <summary>A large reply takes long. The lane expects one if its last reply was large, or for a scan.</summary>
    protected override bool MayTakeLong => _hasScan || _lastReplyBytes >= Client.Options.MaxBatchBytes;

    protected override GroupRequest Encode(IReadOnlyList<PendingOperation> batch)
    {
        _sent = LimitSent([.. batch]);
        // Among reads, only a scan cannot move.
        _hasScan = Array.Exists(_sent, static operation => !operation.CanMove);
        // A writer that the lane kept would hold the memory of its largest batch, for every group.
        var writer = new ReadBatchWriter();
        foreach (PendingOperation operation in _sent) writer.AddAll(operation.Encoded);
        return new GroupRequest(Kind, writer.ToArray());
    }

    protected override Retry? Distribute(in GroupReply reply)
    {
        (PendingOperation[] sent, _sent, _lastReplyBytes) = (_sent, [], reply.Answers.Length);
        switch (reply.Status)
        {
            case GroupReplyStatus.Answered:
                RecordWellFormed();
                return Distribute(sent, reply);
            case GroupReplyStatus.Malformed:
                IsolateMalformed(sent, static _ => new KeyValueArgumentException(
                    "BadArgument", "The group refused the read as malformed or beyond its limits."));
                return null;
            default:
                return NoteFailure(reply);
        }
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
                    Calls.LastProblem = "the answers to other reads left no room for this answer";
                    refused++;
                    break;
                case AnswerStatus.Frozen:
                    Calls.LastProblem = BeingMerged;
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
