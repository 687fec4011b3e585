using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The steps of a merge. Any replica may be asked for any step repeatedly: only a leader acts, and a finished
/// step is not done again.</content>
internal sealed partial class Replica
{
    /// <summary>
    /// The group's merge state, as far as this replica has applied its log. Once a merge has ended, its outcome never
    /// changes.
    /// </summary>
    public MergeState Merges => _summary.Merges;

    /// <summary>The first step, on the source: the group stops serving. Never throws.</summary>
    /// <param name="rangeVersion">The range version that the group must have.</param>
    public Task<MergeAnswer> FreezeAsync(MergeId merge, GroupId target, ulong rangeVersion) => AskStepAsync(
        Operation.Freeze(merge, target, rangeVersion), state => state.Merges.Frozen?.Merge == merge,
        state => state.WhyNotFreeze(merge, target, rangeVersion));

    /// <summary>
    /// Encodes a frozen source's content, which is the same on every replica. Null if the group is not frozen for this
    /// merge or this replica does not lead. Never throws.
    /// </summary>
    public async Task<MergeContent?> CutForMergeAsync(MergeId merge)
    {
        FrozenContent? frozen = await AskAsync<FrozenContent>(replica =>
        {
            replica.Silence.NoteAsked();
            bool isFrozen = replica.Core.Role == Role.Leader && replica.State.Merges.Frozen?.Merge == merge;
            return isFrozen ? new FrozenContent(replica.State.Snapshot(), replica.State.Rows.OnDisk) : null;
        });
        using GroupStateSnapshot? snapshot = frozen?.Snapshot;
        if (snapshot is null) return null;
        return frozen!.Value.Disk is { } disk
            ? await TryReadAsync(disk, () => MergeContent.Of(merge, snapshot))
            : MergeContent.Of(merge, snapshot);
    }

    /// <summary>On a frozen source: its latest changes, for <see cref="KeepMergedChanges"/>; empty if it has kept none.</summary>
    internal async Task<ReadOnlyMemory<byte>> CutChangesAsync(MergeId merge) => await AskAsync<ReadOnlyMemory<byte>>(
        replica => replica.State.Merges.Frozen?.Merge == merge ? replica._changes.EncodeForMerge() : null) ?? default;

    /// <summary>On the target, before it takes over. If this is lost, the source's watchers that lag start again.</summary>
    internal void KeepMergedChanges(MergeId merge, ReadOnlyMemory<byte> changes) => Post(new ContinuationInput(replica =>
    {
        if (replica.CanPropose && replica.State.Level.Number >= FeatureLevel.Release060 && replica.State.WhyTooLate(merge) is null
            && !replica._changes.HasChangesOf(merge))
            _ = replica.ProposeOwn(new ReplicaNote(NoteKind.MergedChanges, merge.Value) { Content = changes }.Encode());
    }));

    /// <summary>
    /// On the target: stores the next chunk of the source's content. A duplicate changes nothing;
    /// <see cref="IncomingMerge.NextOffsetBytes"/> says which chunk is next. Never throws.
    /// </summary>
    public Task<MergeAnswer> AbsorbAsync(MergeChunk chunk)
    {
        ArgumentNullException.ThrowIfNull(chunk);
        return AskStepAsync(Operation.Absorb(chunk), state => state.HasAbsorbed(chunk),
            state => state.WhyNotAbsorb(chunk));
    }

    /// <summary>On the target, once it has all chunks: takes ownership of the source's keys. Never throws.</summary>
    public Task<MergeAnswer> TakeOverAsync(MergeId merge) => AskStepAsync(Operation.TakeOver(merge),
        state => state.Merges.Last == merge && state.Merges.Outcome == MergeOutcome.Taken,
        state => state.WhyNotTakeOver(merge));

    /// <summary>
    /// On the target: abandons the merge unless it has already taken over. <see cref="MergeAnswer.State"/> says which
    /// happened. Never throws.
    /// </summary>
    public Task<MergeAnswer> AbandonAsync(MergeId merge) => AskStepAsync(Operation.Abandon(merge),
        state => state.Merges.Last == merge && !Faults.Has(FaultPoint.AbandonAfterTakeOver),
        state => merge == state.Merges.Last ? null : state.WhyTooLate(merge));

    /// <summary>
    /// On the source: resumes service. Call it only after the target has abandoned the merge. Never throws.
    /// </summary>
    public Task<MergeAnswer> ThawAsync(MergeId merge) => AskStepAsync(Operation.Thaw(merge),
        state => state.Merges.Last == merge, state => merge == state.Merges.Last ? null : state.WhyTooLate(merge));

    private Task<MergeAnswer> AskStepAsync(byte[] operation, Func<GroupState, bool> isDone,
        Func<GroupState, string?> whyNot)
    {
        var input = new MergeInput(operation, isDone, whyNot);
        Post(input);
        return input.Result;
    }

    /// <summary>Called after applying an entry that performed a merge step.</summary>
    private void NoteMerge(LogIndex index, OperationKind step)
    {
        MergeState now = State.Merges;
        if (step == OperationKind.Absorb) return;
        if (now.Frozen is { } frozen && step == OperationKind.Freeze)
        {
            ReplicaLog.Frozen(Logger, Host.Name, Group, Id, index, frozen.Merge, frozen.Target);
            return;
        }
        ReplicaLog.MergeEnded(Logger, Host.Name, Group, Id, index, now.Last, now.Outcome, State.Descriptor);
        // The key sample does not describe the larger range.
        if (now.Outcome == MergeOutcome.Taken) _report.Meter.Restart(Now);
    }

    private readonly record struct FrozenContent(GroupStateSnapshot Snapshot, IRowsOnDisk? Disk);
}
