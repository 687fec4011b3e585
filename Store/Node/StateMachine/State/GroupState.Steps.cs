using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The steps of transactions over several groups. See <c>PROTOCOLS.md</c>.</content>
internal sealed partial class GroupState
{
    internal OpenTransactions Transactions { get; private set; } = new();

    /// <param name="bytes">The encoded step, which is known to be well formed.</param>
    private Outcome ApplyStep(in ParsedOperation operation, ReadOnlySpan<byte> bytes)
    {
        if (operation.Kind == OperationKind.Prepare) return Prepare(in operation, bytes);
        var step = TransactionStep.Of(bytes);
        if (!Owns(step.Key)) return AnswerStatus.WrongRange;
        switch (operation.Kind)
        {
            case OperationKind.Decide: return Decide(in operation, in step);
            case OperationKind.Finish: return Finish(in step);
            case OperationKind.Resolve: return Resolve(in step);
            default:
                Transactions.Forget(step.Id);
                return AnswerStatus.Ok;
        }
    }

    private Outcome Prepare(in ParsedOperation prepare, ReadOnlySpan<byte> bytes)
    {
        if (FindRefusal(in prepare) is { } refusal) return refusal;
        // The version can be assigned now. The keys stay locked until the rows are written, so no other write can give
        // them a higher version in between.
        ulong version = prepare.WriteCount > 0 ? TakeVersion() : _lastVersion;
        Transactions.Add(PreparedPart.Of(bytes.ToArray(), Limits, version, GroupTimeMilliseconds));
        return new Outcome(AnswerStatus.Committed, Version: new((long)version));
    }

    private Outcome Decide(in ParsedOperation decision, in TransactionStep step)
    {
        if (step.AbortCounter < Transactions.AbortCounter && !Faults.Has(FaultPoint.CommitAfterAbort))
            return new Outcome(AnswerStatus.Aborted, Version: new(Transactions.AbortCounter));
        Outcome outcome = Transact(in decision);
        if (outcome.Status == AnswerStatus.Committed)
            Transactions.Add(new CommitRecord(step.Id, step.Key.ToArray(), step.Parts.ToArray()));
        return outcome;
    }

    private AnswerStatus Resolve(in TransactionStep step)
    {
        if (Transactions.HasCommitted(step.Id) || Faults.Has(FaultPoint.UndecidedCountsAsCommitted))
            return AnswerStatus.Ok;
        Transactions.RaiseAbortCounter(step.AbortCounter + 1);
        return AnswerStatus.NotFound;
    }

    private AnswerStatus Finish(in TransactionStep step)
    {
        // The group must own the whole range. Ok tells the caller that no part of the transaction remains in that
        // range, and the caller relies on this to delete the commit record.
        if (!Descriptor.ContainsRange(step.Key, step.End) && !Faults.Has(FaultPoint.FinishMissesSplitOff))
            return AnswerStatus.WrongRange;
        foreach (PreparedPart part in Transactions.Release(step.Id))
        {
            if (step.IsCommitted) WriteRows(part);
            if (Faults.Has(FaultPoint.FinishAppliedTwice)) Transactions.Add(part);
        }
        return AnswerStatus.Ok;
    }

    private void WriteRows(PreparedPart part)
    {
        if (part.Content.Writes.Count == 0) return;
        // Watchers may already be past the version assigned at prepare time, so publish the changes under a new one.
        TakeVersion();
        foreach (WriteOperation write in part.Content.Writes)
        {
            long deadline = write.TimeToLive is { } time
                ? DeadlineAfter(part.PreparedAtMilliseconds, time.Ticks / TimeSpan.TicksPerMillisecond)
                : 0;
            if (write.Value is { } value) Put(write.Family, write.Key.Span, value.Span, new(part.Version, deadline));
            else Delete(write.Family, write.Key.Span, part.Version);
        }
    }

    /// <summary>
    /// Divides the open transactions in a split: keeps this group's share, and returns the new group's share.
    /// </summary>
    private TransactionsSnapshot SplitTransactions(GroupDescriptor splitOff)
    {
        TransactionsSnapshot all = Transactions.Snapshot();
        Transactions = new OpenTransactions();
        Transactions.Add(all.Within(Descriptor, Limits));
        if (Faults.Has(FaultPoint.LocksLostInSplit)) all = all with { All = [] };
        if (Faults.Has(FaultPoint.AbortCounterLostInSplit)) all = all with { AbortCounter = 0 };
        return all.Within(splitOff, Limits);
    }
}
