using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Forwards requests to <see cref="RequestServer"/>, and replies to their callers.</content>
internal sealed partial class Replica
{
    /// <summary>About what a changed row takes in memory, beyond its bytes in the log.</summary>
    private const int ChangedRowOverheadBytes = 128;

    /// <summary>Whether this replica is the leader, has its state, and its storage is not stalled.</summary>
    internal bool CanPropose => Core.Role == Role.Leader && !IsStalled && !AwaitsBase;

    internal bool IsStalled => _storageWatch.Stall is not null;

    /// <summary>
    /// Says which leader this replica follows, for a caller who checks a <see cref="LeaderClaim"/>. Null if it follows
    /// none, if its node was removed, or if another instance of this replica may have voted since.
    /// </summary>
    /// <remarks>
    /// The summary is recent enough. A replica votes only after its new term is on disk. It learns of that in a later
    /// turn, so the summary already shows the new term.
    /// </remarks>
    public Witness? Testify() => _summary is { Role: Role.Follower, LeaderId.IsNone: false } summary
        && (Storage.IsCurrent || Faults.Has(FaultPoint.FencedReplicaTestifies))
        && !Host.Storage.NeedsConfirming && !Host.IsDismissed
            ? new Witness(Id, summary.Term, summary.LeaderId)
            : null;

    /// <summary>Keeps the group from falling silent for a while, as any request does.</summary>
    internal void KeepAwake() => Silence.NoteAsked();

    internal void OnRequest(RequestInput request) => _requests.OnRequest(request);

    internal void Answer(RequestInput request, GroupReply reply)
    {
        // The caller may use the batch's bytes again once it has the reply.
        if (request.ArrivedAt is { } arrived && reply.Status == GroupReplyStatus.Answered && Now is var now)
        {
            Host.Activity!.NoteAnswered(request.Request, State.Limits, now - arrived, now);
            // The other kinds of request may wait on purpose.
            if (request.Request.Kind <= RequestKind.StaleRead) Host.CopyPace.NoteLatency(now - arrived, now);
            if (request.Request.Kind == RequestKind.Write && Conflicts.MayBeIn(reply.Answers.Span))
            {
                Host.Counters.Add(StoreCount.ConflictingWrites,
                    Host.Activity.NoteConflicts(request.Request.Batch.Span, reply.Answers.Span, State, now));
            }
        }
        if (request.TryComplete(reply with { Claim = request.Claim })) _inbox.Release(request.Request);
    }

    /// <summary>
    /// Refuses a request without proposing it. The reply names the known leader, and says if the disk is stalled.
    /// </summary>
    internal void SendElsewhere(RequestInput request)
    {
        GroupReplyStatus status = IsStalled ? GroupReplyStatus.Busy : GroupReplyStatus.NotLeader;
        Answer(request, GroupReply.Of(status, Core.Leader == Id ? null : LeaderNode, _storageWatch.Stall));
    }

    /// <summary>Queues a request, which <see cref="ServeRead"/> serves after a ReadIndex round.</summary>
    internal void ReadLater(RequestInput request)
    {
        Silence.NoteAsked();
        _requests.Reads.Add(request);
    }

    internal void ServeRead(RequestInput request) => _requests.ServeRead(request);

    /// <inheritdoc cref="RequestServer.FrozenReply"/>
    internal GroupReply FrozenReply(int count) => _requests.FrozenReply(count);

    internal Task<GroupReply> ProposeOwn(byte[] operation) => _requests.ProposeOwn(operation);

    internal void NoteEffects(in LogEntry entry, in EntryEffects effects)
    {
        _changes.NoteApplied(entry, effects);
        _report.Meter.CountWrites(effects.Commands, entry.Payload.Length);
        Host.CopyPace.NoteWritten(entry.Payload.Length + ((long)effects.Commands * ChangedRowOverheadBytes));
        if (effects.SplitOff is { } splitOff) NoteSplit(entry.Index, splitOff);
        if (effects.MergeStep is { } step) NoteMerge(entry.Index, step);
        if (effects.Fill is { } fill) Maintenance.Fills.NoteApplied(fill, entry.Index);
        if (effects.Note is not { } note) return;
        Maintenance.OnNote(note);
        SplitCounting.OnNote(State, note);
    }

    /// <summary>Reads a view on a worker. If that fails, the replica stops, and the result is null.</summary>
    internal async Task<T?> TryReadAsync<T>(IRowsOnDisk disk, Func<T?> read)
    {
        try
        {
            return await disk.RunAsync(read);
        }
#pragma warning disable CA1031 // The replica's turn throws it again.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Fail(failure);
            return default;
        }
    }
}
