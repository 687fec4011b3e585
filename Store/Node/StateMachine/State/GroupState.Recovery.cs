using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Recovers a group from a copy that may be missing the latest log entries.</content>
internal sealed partial class GroupState
{
    /// <summary>
    /// A recovery skips this many session numbers. The lost entries cannot have opened that many sessions.
    /// </summary>
    private const uint SkippedSessions = 1 << 24;

    /// <summary>
    /// Turns this state into the initial state of a recovered group. Every counter skips the values that the lost
    /// entries may have used.
    /// </summary>
    /// <param name="group">
    /// The recovered group. Its range lies within this state's range, and rows outside it are dropped.
    /// </param>
    /// <param name="last">
    /// The entry id that the new state records as last applied. Its term also becomes the abort counter, so no
    /// earlier transaction can commit here any more.
    /// </param>
    /// <param name="lastVersion">Later writes get higher versions than this.</param>
    internal void Recover(GroupDescriptor group, EntryId last, long lastVersion)
    {
        if (group.End.Length > 0) Rows.CutFrom(group.End).Dispose();
        if (group.Start.Length > 0)
        {
            using IRowView upper = Rows.CutFrom(group.Start);
            Rows.Dispose();
            Rows = upper.Fork();
        }
        TransactionsSnapshot open = Transactions.Snapshot().Within(group, Limits);
        Transactions = new OpenTransactions();
        Transactions.Add(open);
        Transactions.RaiseAbortCounter((long)last.Term.Value);
        _sessions.SkipNumbers(SkippedSessions);
        Merges = group.Group == Descriptor.Group ? Merges with { Frozen = null, Incoming = null } : MergeState.None;
        // Any higher level must come from the cluster, some of whose nodes may not know it.
        Raise(FeatureLevel.Of(FeatureLevel.Versions), (ulong)lastVersion);
        Change(group);
        // The rows of held locks may be lost. This row must be there before a waiting caller gets its next answer.
        if (group.Group != GroupId.Meta && group.Contains(StoreRecords.EndedKey))
        {
            long deadline = DeadlineAfter(_time.LoggedMilliseconds, (long)StoreRecords.EndedLife.TotalMilliseconds);
            Rows.Set(ColumnFamily.Default, StoreRecords.EndedKey, "1"u8, new RowHeader(TakeVersion(), deadline));
        }
        LastApplied = last;
    }
}
