using System.Text.Json;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Serves the steps of backups, restores and comparisons. Used only within the replica's turn.</summary>
internal sealed class ReplicaMaintenance(Replica replica)
{
    public WriteHold Hold { get; } = new(replica);

    public PinnedImages Images { get; } = new(replica);

    public ChangedKeys Changed { get; } = new(replica);

    public DigestExchange Digests { get; } = new(replica);

    public ReplicaFills Fills { get; } = new(replica);

    /// <summary>
    /// Whether this replica leads and the group's feature level supports notes, the log entries that tell all replicas
    /// to pin or compare their state.
    /// </summary>
    public bool CanPropose => replica.CanPropose && replica.State.Level.Number >= FeatureLevel.Versions;

    public void OnRequest(RequestInput input)
    {
        if (ActivityRequest.Decode(input.Request) is { } asked)
        {
            replica.Answer(input, DescribeActivity(asked) with { LeaderHint = replica.LeaderNode });
        }
        else if (RowFill.Decode(input.Request.Batch.Span) is { } fill && replica.Group != GroupId.Meta)
        {
            if (CanPropose) replica.Answer(input, Answer(Fills.Continue(fill).Encode()));
            else SendElsewhere(input);
        }
        else if (MaintenanceRequest.Decode(input.Request.Batch.Span) is not { } request)
        {
            replica.Answer(input, GroupReply.Of(GroupReplyStatus.Malformed));
        }
        else if (!CanPropose) SendElsewhere(input);
        else if (request.Step is MaintenanceStep.Hold or MaintenanceStep.Pin) _ = TellLeadersAsync(input, request);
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
            case NoteKind.Keep: Images.Keep(note.Image); break;
            case NoteKind.Drop: Images.Drop(note.Image); break;
            case NoteKind.Compare: Digests.Begin(); break;
        }
    }

    public void Stop() => Hold.Release();

    /// <summary>Releases the views of a replica that has stopped.</summary>
    public void Release()
    {
        Images.DropAll();
        Changed.Clear();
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
        MaintenanceStep.DescribeChanges when Images.Contains(request.Id) => Answer(Images.DescribeChanges(request)),
        _ when Images.CanRead(request) => Answer(Images.Read(request)),
        MaintenanceStep.Report when Digests.Index?.Value >= request.Id => Answer(Digests.Report()),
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
            MaintenanceStep.Compare or MaintenanceStep.Report => NoteKind.Compare,
            _ => NoteKind.Keep,
        };
        GroupReply reply = await replica.ProposeOwn(new ReplicaNote(kind, request.Id).Encode());
        if (reply.Status == GroupReplyStatus.Answered
            && request.Step is not (MaintenanceStep.Keep or MaintenanceStep.Drop))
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
        Task<bool?>?[] told = Array.ConvertAll(request.Groups, group => replica.Host.Find(group)?.AskAsync<bool>(
            leader => request.Step == MaintenanceStep.Hold
                ? leader.Maintenance.Hold.Begin(request.Id)
                : leader.Maintenance.Hold.End(request.Id)));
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
