using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Exactly-once writes, and the group's time.</content>
internal sealed partial class GroupState
{
    /// <inheritdoc cref="GroupTime.Term"/>
    internal Term TimeTerm => _time.Term;

    internal bool MayHaveForgotten(SessionId session) => _sessions.MayHaveForgotten(session);

    private Outcome ApplyInSession(in CommandBatchReader command)
    {
        Session? session = _sessions.FindForWriting(command.Session.Value);
        if (session is null) return AnswerStatus.SessionExpired;
        long memoryBefore = session.MemoryBytes;
        session.Touch(GroupTimeMilliseconds, Descriptor.Group);
        session.Acknowledge(command.FirstUnacknowledged);
        Outcome outcome = ApplyOnce(session, command.Sequence, command.Operation);
        _sessions.NoteGrowth(session.MemoryBytes - memoryBefore);
        return outcome;
    }

    private Outcome ApplyOnce(Session session, ulong sequence, ReadOnlySpan<byte> operation)
    {
        if (sequence < session.First) return AnswerStatus.SequenceTooOld;
        if (sequence - session.First >= (ulong)Limits.SessionWindow) return AnswerStatus.WindowExceeded;
        if (session.TryGetKept(sequence, out Outcome kept) && !Faults.Has(FaultPoint.RetryAppliedTwice)) return kept;
        long answerRoomBytes = Limits.SessionAnswerBytes - session.KeptBytes;
        Outcome outcome = Write(operation, answerRoomBytes);
        // It is still safe to answer Busy, because a mismatch has changed nothing.
        if (outcome.Status == AnswerStatus.Mismatch && outcome.Value?.Length > answerRoomBytes) return AnswerStatus.Busy;
        if (outcome.IsRecorded) session.Keep(sequence, outcome);
        return outcome;
    }

    private void ApplyUnsessioned(ReadOnlySpan<byte> bytes, AnswerBatchWriter? answers)
    {
        ParsedOperation operation = Parse(bytes, out AnswerStatus status);
        if (status == AnswerStatus.Ok && operation.Kind == OperationKind.OpenSession)
        {
            OpenSession(operation.Milliseconds, answers);
            return;
        }
        if (status == AnswerStatus.Ok && operation.Kind == OperationKind.AdvanceTime) AdvanceTime(operation.Milliseconds);
        else if (status == AnswerStatus.Ok && operation.Kind == OperationKind.Expire) Expire(in operation);
        else if (status == AnswerStatus.Ok && Operation.IsResolving(operation.Kind))
            status = ApplyStep(in operation, bytes).Status;
        // The controller is the meta group's only writer and needs no session: when in doubt, it reads the rows again.
        else if (status == AnswerStatus.Ok && operation.Kind == OperationKind.Batch && Descriptor.Group == GroupId.Meta)
            status = WriteBatch(in operation);
        else status = status == AnswerStatus.Ok ? AnswerStatus.Malformed : status;
        Answer(status, answers, answersStart: 0);
    }

    private void OpenSession(long timeoutMilliseconds, AnswerBatchWriter? answers)
    {
        if (_sessions.Open(this, timeoutMilliseconds) is { } id) answers?.AddSessionOpened(id);
        else answers?.Add(AnswerStatus.Busy);
    }

    private void AdvanceTime(long proposedMilliseconds)
    {
        // LastApplied is still the previous entry. It has this entry's term, because every leader starts its term with
        // an empty entry.
        _time.Advance(proposedMilliseconds, LastApplied.Term);
        _sessions.Expire(Descriptor.Group, GroupTimeMilliseconds);
    }
}
