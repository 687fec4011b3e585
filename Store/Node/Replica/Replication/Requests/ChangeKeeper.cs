using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Keeps a watched group's latest changes, and answers watchers. The leader regularly appends a special log entry, the
/// watch entry, which tells all replicas to keep the changes. Watchers can therefore continue immediately with a new
/// leader. Used only within the replica's turn.
/// </summary>
internal sealed class ChangeKeeper
{
    /// <summary>
    /// A replica stops keeping changes once it has applied this many changes without seeing a new watch entry.
    /// </summary>
    internal const int MostUnasked = 100_000;

    private const long MostReplyBytes = 1 << 20;

    /// <summary>
    /// How many bytes of changes a group keeps after a watch entry was seen, if its node's <see cref="ChangeBudget"/>
    /// has room. Without a watch entry, the smaller limit below applies.
    /// </summary>
    private const long MostBytes = 16 << 20;
    private const long MostUnaskedBytes = 1 << 20;

    private static readonly TimeSpan ProposalPatience = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The payload of a watch entry. Applying it leaves the replicated state unchanged in every version of this
    /// program.
    /// </summary>
    private static readonly byte[] WatchEntry = MakeWatchEntry();

    private readonly Replica _replica;
    private readonly RowChanges _entry = new();
    private readonly List<Waiting> _waiting = [];

    private int _sinceWatchEntry;
    private bool _isWatched;
    private TimeSpan? _proposedAt;

    // The changes that the source of the present merge has sent.
    private ReplicaNote? _merged;

    // The state for which the waiting requests were last checked.
    private (long Version, GroupDescriptor? Group) _compared;

    public ChangeKeeper(Replica replica)
    {
        _replica = replica;
        // A replica that starts from a snapshot may have missed the last watch entry.
        if (replica.State.LastApplied.Index > LogIndex.Zero) Restart(null);
    }

    /// <summary>Collects the changes of the next entry; null while none are kept.</summary>
    public RowChanges? Entry => Ring is null && !_replica.Maintenance.TracksChanges ? null : _entry;

    /// <summary>When the oldest waiting request must be answered; null if none waits.</summary>
    public TimeSpan? NextAt => _waiting.Count == 0 ? null : _waiting[0].Since + LongPoll.MaxWait;

    /// <summary>Null while no changes are kept. A ring that is replaced returns its memory to the node.</summary>
    private ChangeRing? Ring
    {
        get;
        set
        {
            field?.Dispose();
            field = value;
        }
    }

    /// <summary>A copy of the changes, for a group that is split off.</summary>
    public ChangeRing? CopyRing(GroupDescriptor group) => _replica.Faults.Has(FaultPoint.ChangesLostInSplit)
        ? NewRing(0)
        : Ring?.Copy(new KeyRange(group.Start, group.End));

    /// <summary>The content of a <see cref="NoteKind.MergedChanges"/> note; null if no changes are kept.</summary>
    public byte[]? EncodeForMerge()
    {
        GroupDescriptor group = _replica.State.Descriptor;
        if (Ring is null || _replica.State.Level.Number < FeatureLevel.Release060) return null;
        (long after, IReadOnlyList<RowChange> changes) =
            Ring.FindNewest(new KeyRange(group.Start, group.End), MergeContent.MaxChunkBytes);
        return new WatchReply(after, [.. changes.Select(ToWatched)]).Encode();
    }

    public bool HasChangesOf(MergeId merge) => _merged?.Image == merge.Value;

    /// <summary>Resets the kept changes after the replica's state was replaced.</summary>
    /// <param name="known">The changes that led to the new state; null if they are unknown.</param>
    public void Restart(ChangeRing? known)
    {
        Ring = known?.Copy(KeyRange.All) ?? NewRing(_replica.State.LastVersion);
        _sinceWatchEntry = 0;
        _isWatched = false;
    }

    public void NoteApplied(in LogEntry entry, in EntryEffects effects)
    {
        _replica.Maintenance.NoteApplied(_entry, effects);
        // Do not keep restored rows unless the group has had a watcher. Keeping them is costly, and they would overflow
        // the ring long before the first watcher arrives.
        if (_entry.AreRestored && Ring is { WasWatched: false }) Ring = null;
        if (Ring is not null && _entry.All.Count > 0)
        {
            Ring.Add(_entry.All, _isWatched ? MostBytes : MostUnaskedBytes);
            _sinceWatchEntry += _entry.All.Count;
            if (_sinceWatchEntry > MostUnasked) (Ring, _isWatched) = (null, false);
        }
        if (_entry.Unlisted is { } deleted) Ring?.NoteUnknown(deleted.Start, deleted.End, deleted.Version);
        // A watcher of the cluster that was backed up may know keys that the backup lacks. Its version is below the
        // restore's base version, so forgetting the changes up to here makes it start again.
        if (_entry.BeginsRestore && Ring is not null) Ring = NewRing(_replica.State.LastVersion, Ring.WasWatched);
        _entry.End();
        if (effects.Note is { Kind: NoteKind.MergedChanges }) _merged = effects.Note;
        if (effects.MergeStep == OperationKind.TakeOver) NoteTakeOver();
        if (effects.MergeStep is not (null or OperationKind.Absorb)) _merged = null;
        if (entry.Payload.Length != WatchEntry.Length || !entry.Payload.Span.SequenceEqual(WatchEntry)) return;
        Ring ??= NewRing(_replica.State.LastVersion);
        Ring.WasWatched = true;
        (_sinceWatchEntry, _isWatched, _proposedAt) = (0, true, null);
    }

    /// <summary>Takes a watcher's request.</summary>
    public void OnRequest(RequestInput request)
    {
        if (!WatchRequest.TryDecode(request.Request.Batch.Span, out WatchRequest? watch))
        {
            _replica.Answer(request, GroupReply.Of(GroupReplyStatus.Malformed));
            return;
        }
        if (_replica.Core.Role != Role.Leader)
        {
            _replica.SendElsewhere(request);
            return;
        }
        WakeIfCutOff();
        if (!IsKept()) _replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
        // A new watch waits for a ReadIndex round. Otherwise a deposed leader could start it at an outdated version.
        // A watcher that is ahead waits too: the round shows whether this leader is behind, or the version is foreign.
        else if (watch.After is null || watch.After > _replica.State.LastVersion || watch.CatchesUp)
            _replica.ReadLater(request);
        else if (AnswerOf(watch) is { } reply) Answer(request, reply);
        else _waiting.Add(new Waiting(request, UpToDate(watch), _replica.Now));
    }

    /// <summary>
    /// Answers a new watch with the version at which it starts, a watcher that was ahead of this replica, or a request
    /// that catches up. Called after the ReadIndex round.
    /// </summary>
    public void Begin(RequestInput request)
    {
        WatchRequest.TryDecode(request.Request.Batch.Span, out WatchRequest? watch);
        long last = _replica.State.LastVersion, after = watch!.After ?? last;
        // A version that the group has never reached stems from another cluster.
        WatchReply reply = AnswerOf(watch with { After = after }) ?? new WatchReply(after > last ? null : last, []);
        if (!watch.CatchesUp || reply.UpTo is null) Answer(request, reply);
        // The target of the merge may already have taken newer writes.
        else if (_replica.State.IsFrozen) _replica.Answer(request, GroupReply.Of(GroupReplyStatus.Busy));
        else if (reply.UpTo < last) Answer(request, reply with { HasMore = true });
        else Answer(request, reply with { Changes = [.. reply.Changes, .. PreparedIn(watch.Ranges)] });
    }

    /// <summary>At the end of a turn: answers the requests whose keys have changed.</summary>
    public void TellNews()
    {
        if (_waiting.Count == 0) return;
        GroupState state = _replica.State;
        if (_compared == (state.LastVersion, state.Descriptor)) return;
        _compared = (state.LastVersion, state.Descriptor);
        int kept = 0;
        var replies = new SharedWatchReplies();
        for (int i = 0; i < _waiting.Count; i++)
        {
            Waiting waiting = _waiting[i];
            if (AnswerOf(waiting.Watch) is { } reply) Answer(waiting.Request, replies.Encode(reply));
            else _waiting[kept++] = waiting with { Watch = UpToDate(waiting.Watch) };
        }
        _waiting.RemoveRange(kept, _waiting.Count - kept);
        if (_waiting.Count > 0) IsKept();
    }

    /// <summary>Sends empty replies to requests that have waited long enough.</summary>
    public void Tick()
    {
        int overdue = 0;
        for (; overdue < _waiting.Count && _replica.Now - _waiting[overdue].Since >= LongPoll.MaxWait; overdue++)
            Answer(_waiting[overdue].Request, new WatchReply(_waiting[overdue].Watch.After, []));
        _waiting.RemoveRange(0, overdue);
    }

    /// <summary>
    /// Answers all waiting watchers, because this replica no longer leads or has stopped. Each answer carries the
    /// version that the watcher has reached. If this group was merged, the target group can tell from that version that
    /// the watcher missed nothing.
    /// </summary>
    public void Abandon()
    {
        foreach (Waiting waiting in _waiting) Answer(waiting.Request, new WatchReply(waiting.Watch.After, []));
        _waiting.Clear();
        if (_replica.StopReason is not null) Ring = null;
    }

    private ChangeRing NewRing(long version, bool wasWatched = false) =>
        new(version, _replica.Host.Memory.Changes) { WasWatched = wasWatched };

    /// <summary>After the merge, the source group's watchers ask this group.</summary>
    private void NoteTakeOver()
    {
        if (_replica.State.TakenOver is not { } taken) return;
        WatchReply? known = HasChangesOf(_replica.State.Merges.Last) ? WatchReply.TryDecodeChanges(_merged!.Value.Content.Span) : null;
        Ring ??= NewRing(taken.OwnVersion);
        Ring.Adopt(new KeyRange(taken.Start, taken.End), known?.UpTo ?? taken.Version,
            (known?.Changes ?? []).Select(change => new RowChange(
                ColumnFamily.Default, change.Key, change.Value, (ulong)change.Version, (ulong)change.RowVersion)),
            keepsOld: _replica.Faults.Has(FaultPoint.OldChangesSurviveMerge));
        _sinceWatchEntry = 0;
    }

    private static WatchedChange ToWatched(RowChange change) =>
        new(change.Key, change.Value, (long)change.Version, (long)change.RowVersion);

    private static byte[] MakeWatchEntry()
    {
        var batch = new CommandBatchWriter();
        batch.AddUnsessioned(Operation.AdvanceTime(0));
        return batch.ToArray();
    }

    /// <summary>
    /// Advances a request to the group's current version. Valid only if none of the watched keys has changed.
    /// </summary>
    private WatchRequest UpToDate(WatchRequest watch) =>
        watch with { After = Math.Max(watch.After!.Value, _replica.State.LastVersion) };

    /// <summary>The reply to a request; null if there is no change yet.</summary>
    private WatchReply? AnswerOf(WatchRequest watch)
    {
        GroupState state = _replica.State;
        KeyRange bounds = watch.Ranges.Bounds;
        if (!state.Descriptor.ContainsRange(bounds.Start.Span, bounds.End.Span))
            return new WatchReply(null, [], state.Descriptor);
        long after = watch.After!.Value;
        if (Ring is null || Ring.Find(watch.Ranges, after, MostReplyBytes, out long? last) is not { } found)
            return new WatchReply(null, []);
        if (found.Count == 0) return null;
        if (_replica.Faults.Has(FaultPoint.WatchRepeatsLast))
            found = Ring.Find(watch.Ranges, after - 1, MostReplyBytes, out last) ?? found;
        return new WatchReply(last ?? state.LastVersion, [.. found.Select(ToWatched)]);
    }

    /// <summary>The writes that are not applied yet, although their transactions may have committed.</summary>
    private IEnumerable<WatchedChange> PreparedIn(WatchedRanges ranges) =>
        _replica.State.Transactions.Snapshot().All.OfType<PreparedPart>().SelectMany(part => part.Content.Writes)
            .Where(write => write.Family == ColumnFamily.Default && ranges.Contains(write.Key.Span))
            .Select(write => new WatchedChange(write.Key, write.Value, Version: 0, RowVersion: 0));

    private void Answer(RequestInput request, WatchReply reply) => Answer(request, reply.Encode());

    private void Answer(RequestInput request, byte[] reply) =>
        _replica.Answer(request, new GroupReply(GroupReplyStatus.Answered, reply, _replica.Host.Name));

    /// <summary>
    /// Whether a watch entry is in effect, so that all replicas keep the changes. Also proposes a new watch entry
    /// before the last one expires.
    /// </summary>
    private bool IsKept()
    {
        if (_replica.State.Level.Number < FeatureLevel.Versions) return false;
        bool isKept = Ring is not null && _isWatched;
        if (isKept && _sinceWatchEntry < MostUnasked / 2) return true;
        if (_proposedAt is null || _replica.Now - _proposedAt >= ProposalPatience)
        {
            _proposedAt = _replica.Now;
            _replica.Core.Propose(WatchEntry, _replica.Now, out _);
        }
        return isKept;
    }

    /// <summary>
    /// Wakes a silent leader that seems to be cut off from the majority. It sends no heartbeats, so it would not
    /// otherwise notice that the others have elected a new leader.
    /// </summary>
    private void WakeIfCutOff()
    {
        if (!_replica.Core.IsSilent) return;
        int count = 0, near = 0;
        foreach (Member member in _replica.Core.Configuration.Members)
        {
            count++;
            if (member.Id == _replica.Id || !_replica.Host.Liveness.IsSuspected(member.Node)) near++;
        }
        if (2 * near <= count) _replica.Core.Wake(_replica.Now);
    }

    private readonly record struct Waiting(RequestInput Request, WatchRequest Watch, TimeSpan Since);
}
