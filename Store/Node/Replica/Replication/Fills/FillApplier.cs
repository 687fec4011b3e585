using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// Holds a committed fill back until the replica has built its rows, and the entries after it until a snapshot covers
/// them. If a build fails, it tries again. If it cannot read the backup although a majority has stored the rows, it gives
/// up, and the group replaces the replica. Used only within the replica's turn.
/// </summary>
internal sealed class FillApplier(Replica replica, MemberSnapshots members)
{
    /// <summary>A source of backups can fail for a moment, and a replacement costs a copy of all the group's rows.</summary>
    private const int MostTries = 3;

    private readonly SnapshotTrouble _trouble = new();
    private readonly TurnTimer _retry = new(replica);
    private FillBuild? _build;
    private bool _awaitsRetry;
    private int _failedReads;

    /// <summary>The last fill that the state has taken; zero if there is none.</summary>
    public LogIndex LastApplied { get; set; }

    /// <summary>Whether the state has rows from a backup that no snapshot covers yet.</summary>
    public bool NeedsSnapshot => LastApplied > LogIndex.Zero && members.Own < LastApplied;

    public bool HoldsEntries => _build is not null || _awaitsRetry || NeedsSnapshot;

    /// <summary>Whether it has ever held entries back. The last of them may still wait for the end of this turn.</summary>
    public bool HasHeldEntries { get; private set; }

    /// <summary>How many of the backup's rows the running build has read.</summary>
    public long Rows => _build?.Rows ?? 0;

    /// <summary>Why the last build has failed; null if it has not. Any thread may read this.</summary>
    public string? Problem => _trouble.Problem;

    /// <summary>Returns the first of the next committed entries that need no rows from a backup, or have them.</summary>
    public ReadOnlyMemory<LogEntry> TakeReady(ReadOnlyMemory<LogEntry> entries)
    {
        if (HoldsEntries) return default;
        ReadOnlySpan<LogEntry> all = entries.Span;
        for (int i = 0; i < all.Length; i++)
        {
            if (RowFill.Of(all[i]) is not { } fill) continue;
            // The build needs the state just before the fill.
            if (i > 0) return entries[..i];
            if (replica.State.FilledRows is not null || replica.State.FindRefusal(fill) is not null) return entries[..1];
            HasHeldEntries = true;
            // After a split, followers may need the last checkpoint, and no new one can be taken. New rows would hide it.
            if (replica.Snapshots.SplitOff.NeedAppliedEntries()) replica.Host.CopyPace.Hurry();
            else _ = BuildAsync(_build = new FillBuild(replica, fill), fill, all[0].Id);
            return default;
        }
        return entries;
    }

    /// <summary>Called when a member has told which snapshot it has.</summary>
    public void OnMemberHeard()
    {
        if (Problem is not { } problem || !_awaitsRetry) return;
        // As damage of the engine, so that DamageReports asks for the replacement.
        if (_failedReads >= MostTries && members.HasMajority(_trouble.Last.Index))
            throw new CorruptionException(DiskEngine.Folder, 0, $"{problem}. Its group replaces this replica.");
        if (replica.Core is { Role: Role.Leader, IsTransferringLeadership: false }
            && members.FindVoterWith(_trouble.Last.Index) is { } heir)
            replica.Core.TransferLeadership(heir, replica.Now);
    }

    /// <summary>Called at each tick. A leader must not wait for its next try to hear of a voter that has the rows.</summary>
    public void Tick()
    {
        if (_awaitsRetry && replica.Core.Role == Role.Leader) members.Ask();
    }

    public void Stop() => _retry.Cancel();

    private async Task BuildAsync(FillBuild build, RowFill fill, EntryId entry)
    {
        try
        {
            IRows rows = await build.RunAsync();
            replica.Post(new ContinuationInput(_ => OnBuilt(rows, entry), evenIfStopped: true));
        }
#pragma warning disable CA1031 // The source of backups can throw anything, and may work the next time.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            bool isFatal = failure is FencedException or InvariantViolationException || EngineDamage.IsIn(failure);
            if (failure is DiskException { Failure: not (DiskFailure.Full or DiskFailure.InUse) })
                replica.Post(new StorageFailedInput(failure));
            else if (isFatal) replica.Fail(failure);
            else replica.Post(new ContinuationInput(_ => OnFailed(fill, entry, failure)));
        }
    }

    private void OnBuilt(IRows rows, EntryId entry)
    {
        (_build, _failedReads) = (null, 0);
        _trouble.Forget();
        if (replica.StopReason is not null)
        {
            rows.Dispose();
            return;
        }
        replica.State.FilledRows = rows;
        // No snapshot is installed while committed entries wait; see SplitOffReplicas.NeedThisLog.
        Invariant.Require(replica.State.LastApplied.Index.Next() == entry.Index,
            $"{replica.Group}: the state has changed while the rows of {entry} were built");
    }

    private void OnFailed(RowFill fill, EntryId entry, Exception failure)
    {
        // Lack of room is no reason for a replacement, whose snapshot would need the same room.
        _failedReads = failure is DiskException or OutOfMemoryException ? 0 : _failedReads + 1;
        (_build, _awaitsRetry) = (null, true);
        string reason = failure.Message.TrimEnd('.');
        TimeSpan wait = _trouble.Note(
            entry, $"{replica.Group} cannot restore its rows from the backup {fill.Backup}: {reason}", replica.Now);
        ReplicaLog.NotFilled(replica.Logger, replica.Host.Name, Problem!, wait);
        _retry.Set(wait, () => _awaitsRetry = false);
        members.Ask();
    }
}
