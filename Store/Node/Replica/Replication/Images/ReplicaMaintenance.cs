using System.Text.Json;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Serves the steps of backups, restores and comparisons. Used only within the replica's turn.</summary>
internal sealed class ReplicaMaintenance(Replica replica)
{
    private long _logEnd = -1;

    public WriteHold Hold { get; } = new(replica);

    public PinnedImages Images { get; } = new(replica);

    public ChangedKeys Changed { get; } = new(replica, needsOldest: false);

    /// <summary>Continuous backups have periods of their own, because they would crowd out those of other backups.</summary>
    public ChangedKeys Unshipped { get; } = new(replica, needsOldest: true);

    public bool TracksChanges => Changed.IsOn || Unshipped.IsOn;

    /// <summary>
    /// The index of the log's last entry after the last turn; null if this replica cannot vouch for it. Any thread may read it.
    /// </summary>
    /// <remarks>Invariant: an entry counts here before this replica acknowledges it, which takes a later turn.</remarks>
    public LogIndex? LogEnd => Volatile.Read(ref _logEnd) is >= 0 and var end ? new LogIndex((ulong)end) : null;

    public DigestExchange Digests { get; } = new(replica);

    public ReplicaFills Fills { get; } = new(replica);

    /// <summary>
    /// Whether this replica leads and the group's feature level supports notes, the log entries that tell all replicas
    /// to pin or compare their state.
    /// </summary>
    public bool CanPropose => replica.CanPropose && replica.State.Level.Number >= FeatureLevel.Versions;

    public void OnRequest(RequestInput input)
    {
        if (UsageRequest.Decode(input.Request) is { } usage)
        {
            _ = UsageReader.AnswerAsync(replica, input, usage);
            return;
        }
        MaintenanceRequest? request = MaintenanceRequest.Decode(input.Request.Batch.Span);
        // A group that stays awake writes the time into its log, and would so cause the next mark.
        if (request?.Step is not (MaintenanceStep.Locate or MaintenanceStep.Hold or MaintenanceStep.Mark
            or MaintenanceStep.DescribeMark or MaintenanceStep.ReadChanges))
            replica.KeepAwake();
        if (ActivityRequest.Decode(input.Request) is { } asked)
        {
            replica.Answer(input, DescribeActivity(asked) with { LeaderHint = replica.LeaderNode });
        }
        else if (RowFill.Decode(input.Request.Batch.Span) is { } fill && replica.Group != GroupId.Meta)
        {
            if (CanPropose) replica.Answer(input, Answer(Fills.Continue(fill).Encode()));
            else SendElsewhere(input);
        }
        else if (request is null)
        {
            replica.Answer(input, GroupReply.Of(GroupReplyStatus.Malformed));
        }
        else if (!CanPropose) SendElsewhere(input);
        else if (request.Step is MaintenanceStep.Hold or MaintenanceStep.Pin or MaintenanceStep.Mark)
            _ = TellLeadersAsync(input, request);
        else if (Images.CanRead(request) && replica.State.Rows.OnDisk is { } disk)
            _ = AnswerPageAsync(input, Images.ReadAsync(request, disk));
        else if (FindAnswer(request) is { } reply) replica.Answer(input, reply);
        else _ = ProposeAndAnswerAsync(input, request);
    }

    public void OnNote(ReplicaNote note)
    {
        switch (note.Kind)
        {
            case NoteKind.Pin: Images.Pin(note.Image); break;
            case NoteKind.Mark: Images.Mark(note.Image, note.Shipped); break;
            case NoteKind.Keep: Images.Keep(note.Image); break;
            case NoteKind.Drop: Images.Drop(note.Image); break;
            case NoteKind.Compare: Digests.Begin(); break;
        }
    }

    /// <summary>Another process may have taken over a slot's storage, and have extended the log there.</summary>
    public void EndTurn() => Volatile.Write(ref _logEnd,
        replica.AwaitsBase || replica.StopReason is not null || replica.Host.Storage.NeedsConfirming
            ? -1
            : (long)replica.Core.LastEntry.Index.Value);

    public void NoteApplied(RowChanges entry, in EntryEffects effects)
    {
        Changed.NoteApplied(entry, effects);
        Unshipped.NoteApplied(entry, effects);
    }

    /// <param name="start">The state with which this replica was split off.</param>
    public void InheritChanges(GroupStateSnapshot start)
    {
        Changed.Inherit(start.Periods.Backups);
        Unshipped.Inherit(start.Periods.Shipping);
    }

    /// <inheritdoc cref="ChangedKeys.Clear"/>
    public void ForgetChanges()
    {
        Changed.Clear();
        Unshipped.Clear();
    }

    /// <summary>Answers a <see cref="LogEndsRequest"/> outside any turn, so that no replica wakes.</summary>
    public GroupReply DescribeLogEnds() => Answer(LogEndsRequest.Encode(
        from open in replica.Host.OpenReplicas
        let end = open.Maintenance.LogEnd
        where end is not null
        select new LogEnd(open.Group, open.Id, end.Value)));

    public void Stop() => Hold.Release();

    /// <summary>Releases the views of a replica that has stopped.</summary>
    public void Release()
    {
        Images.DropAll();
        ForgetChanges();
        Digests.Dispose();
        Fills.Applier.Stop();
    }

    private void SendElsewhere(RequestInput input)
    {
        // Wake up, because a silent group may have lost its leader without noticing.
        replica.Core.Wake(replica.Now);
        replica.SendElsewhere(input);
    }

    /// <remarks>An older gateway passes the request to the leader, whichever node it names.</remarks>
    private GroupReply DescribeActivity(ActivityRequest asked) => asked.Node == replica.Host.Name
        && replica.Host.Activity?.Describe(asked.Span, asked.Since, asked.MostKeys, replica.Now) is { } activity
            ? Answer(JsonSerializer.SerializeToUtf8Bytes(activity, ActivityJson.Default.NodeActivity))
            : Failure("this node keeps no such activity");

    /// <summary>Returns the answer if it can be given without appending a log entry; otherwise null.</summary>
    private GroupReply? FindAnswer(MaintenanceRequest request) => request.Step switch
    {
        MaintenanceStep.Locate => Answer(replica.State.Descriptor.Encode()),
        MaintenanceStep.Describe when Images.Contains(request.Id) => Answer(Images.Describe(request.Id)),
        MaintenanceStep.DescribeChanges when Images.Contains(request.Id) => Answer(Images.DescribeChanges(request).Encode()),
        MaintenanceStep.DescribeMark when Images.Contains(request.Id) => Answer(Images.DescribeMark(request).Encode()),
        MaintenanceStep.Seal when replica.State.IsSealed => Answer(default),
        _ when Images.CanRead(request) => Answer(Images.Read(request)),
        MaintenanceStep.Report when Digests.Index?.Value >= request.Id && Digests.TakesPart => Answer(Digests.Report()),
        _ => null,
    };

    /// <summary>
    /// Proposes a note and answers once it is applied. All earlier entries are applied by then too, so an image that is
    /// still missing is really gone, not just waiting for its entry.
    /// </summary>
    private async Task ProposeAndAnswerAsync(RequestInput input, MaintenanceRequest request)
    {
        NoteKind kind = request.Step switch
        {
            MaintenanceStep.Drop => NoteKind.Drop,
            MaintenanceStep.Seal => NoteKind.Seal,
            MaintenanceStep.Compare or MaintenanceStep.Report => NoteKind.Compare,
            _ => NoteKind.Keep,
        };
        // Another entry would make the group look changed.
        GroupReply reply = await (request.Step == MaintenanceStep.DescribeMark && Hold.LastPin is { } pin && pin.Image == request.Id
            ? pin.Applied
            : replica.ProposeOwn(new ReplicaNote(kind, request.Id).Encode()));
        if (reply.Status == GroupReplyStatus.Answered
            && request.Step is not (MaintenanceStep.Keep or MaintenanceStep.Drop or MaintenanceStep.Seal))
        {
            GroupReply? found = await replica.AskAsync<GroupReply>(_ => kind == NoteKind.Compare
                ? Answer(Digests.Report())
                : FindAnswer(request) ?? Failure($"the leader of {replica.Group} does not have the backup's image"));
            reply = found ?? GroupReply.Of(GroupReplyStatus.Unavailable);
        }
        replica.Answer(input, reply);
    }

    /// <summary>
    /// Passes the request to the listed groups' leaders on this node, so that many groups need only one message.
    /// </summary>
    private async Task TellLeadersAsync(RequestInput input, MaintenanceRequest request)
    {
        Task<bool?>?[] told = [.. request.Groups.Select((group, i) => replica.Host.Find(group)?.AskAsync<bool>(
            leader => request.Step switch
            {
                MaintenanceStep.Hold => leader.Maintenance.Hold.Begin(request.Id),
                MaintenanceStep.Pin => leader.Maintenance.Hold.End(new ReplicaNote(NoteKind.Pin, request.Id)),
                _ => leader.Maintenance.Hold.End(ReplicaNote.Mark(request.Id, request.Shipped[i])),
            }))];
        GroupReply reply = Answer(default);
        for (int i = 0; i < told.Length; i++)
        {
            if (told[i] is not { } answer || await answer != true)
                reply = Failure($"{request.Groups[i]} changed its leader, or could not hold its writes long enough");
        }
        replica.Answer(input, reply);
    }

    private async Task AnswerPageAsync(RequestInput input, Task<ReadOnlyMemory<byte>?> page) =>
        replica.Answer(input, await page is { } rows ? Answer(rows) : GroupReply.Of(GroupReplyStatus.Unavailable));

    private GroupReply Answer(ReadOnlyMemory<byte> bytes) => new(GroupReplyStatus.Answered, bytes, replica.Host.Name);

    private GroupReply Failure(string reason) => Answer(default) with { Reason = reason };
}
