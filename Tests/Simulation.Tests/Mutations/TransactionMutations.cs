using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Transactions;

namespace Orleans.Raft.Mutations;

/// <summary>Deliberate bugs in transactions over several groups.</summary>
public sealed class TransactionMutations
{
    [Fact]
    public void Detects_locks_lost_in_a_split() => Mutation.IsFound(
        FaultPoint.LocksLostInSplit, "the rows are", InterruptedCommitTests.SplitWithLocks);

    [Fact]
    public void Detects_locks_lost_in_a_merge() => Mutation.IsFound(
        FaultPoint.LocksLostInMerge, "the rows are", InterruptedCommitTests.MergeWithLocks);

    [Fact]
    public void Detects_a_split_that_forgets_aborted_transactions() => Mutation.IsFound(
        FaultPoint.AbortCounterLostInSplit, "the rows are", InterruptedCommitTests.DecideLateAfterSplit);

    [Fact]
    public void Detects_a_commit_after_an_abort() => Mutation.IsFound(
        FaultPoint.CommitAfterAbort, "the rows are", InterruptedCommitTests.DecideLate);

    [Fact]
    public void Detects_an_undecided_transaction_treated_as_committed() => Mutation.IsFound(
        FaultPoint.UndecidedCountsAsCommitted, "the rows are", InterruptedCommitTests.DieBeforeDecision);

    [Fact]
    public void Detects_a_transaction_finished_without_its_split_off_keys() => Mutation.IsFound(
        FaultPoint.FinishMissesSplitOff, "the rows are", InterruptedCommitTests.FinishAfterSplit);

    [Fact]
    public void Detects_prepared_writes_that_are_applied_twice() => Mutation.IsFound(
        FaultPoint.FinishAppliedTwice, "was told", InterruptedCommitTests.FinishTwice);

    [Fact]
    public void Detects_a_read_that_ignores_a_prepared_write_of_a_committed_transaction() => Mutation.IsFound(
        FaultPoint.ReadPassesLock, "the rows are", InterruptedCommitTests.DieAfterDecision);

    [Fact]
    public void Detects_a_write_that_ignores_a_lock() => Mutation.IsFound(
        FaultPoint.WritePassesLock, "changed while it was locked", InterruptedCommitTests.WriteToLockedKey);

    [Fact]
    public void Detects_a_locked_row_that_expires() => Mutation.IsFound(
        FaultPoint.LockedRowExpires, "changed while it was locked", InterruptedCommitTests.ExpireLockedRow);

    [Fact]
    public void Detects_write_skew_over_two_groups() => Mutation.IsFound(
        FaultPoint.RangeNotLocked, "write skew", RangeConditionTests.Book);

    [Fact]
    public void Detects_a_range_that_is_only_counted() => Mutation.IsFound(
        FaultPoint.RangeCheckedByCount, "the change was missed", faults => RangeConditionTests.ChangeAfterRead(faults, change: 5));

    [Fact]
    public void Detects_an_increment_that_drops_the_deadline() => Mutation.IsFound(
        FaultPoint.DeadlineNotKept, "the rows are", IncrementTests.KeepDeadline);
}
