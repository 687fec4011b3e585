using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Sends batches through gateways, with a time limit on each attempt, and learns from the replies where the groups'
/// leaders are. Thread-safe.
/// </summary>
internal sealed class GatewayCalls(IGrainFactory grains, GatewayKeys keys, TimeSpan attemptTimeout, ILogger logger)
{
    private readonly IKvGrain?[] _grains = new IKvGrain?[GatewayKeys.Keys];
    private readonly IBundleGrain?[] _bundleGrains = new IBundleGrain?[GatewayKeys.Keys];

    public Task<GroupReply> SendAsync(int key, GroupId group, GroupRequest request) =>
        ReceiveAsync(key, group, GrainOf(key).Execute(group.Value, (byte)request.Kind, Payload.Of(request.Batch)));

    /// <summary>Sends batches that have the same key and kind as one bundle, and gives each its reply.</summary>
    public async Task SendAsync(IReadOnlyList<WaitingBatch> batches)
    {
        (int key, RequestKind kind) = batches[0].Way;
        if (batches is [var only])
        {
            only.SetResult(await SendAsync(key, only.Group, only.Request));
            return;
        }
        IBundleGrain grain = _bundleGrains[key] ??= GrainOf(key).AsReference<IBundleGrain>();
        Task<BundleReplyMessage> call = grain.ExecuteMany((byte)kind,
            [.. batches.Select(static batch => batch.Group.Value)],
            [.. batches.Select(static batch => Payload.Of(batch.Request.Batch))]);
        await EndAsync(call);
        if (!call.IsCompletedSuccessfully)
        {
            foreach (WaitingBatch batch in batches) batch.SetResult(Fail(call, key, batch.Group));
            return;
        }
        BundleReplyMessage reply = await call;
        List<Task> late = [];
        for (int i = 0; i < batches.Count; i++)
        {
            keys.NoteBundled(batches[i].Group.Value, wasLate: reply.Answers[i] is null);
            if (reply.Answers[i] is { } answers) batches[i].SetResult(new(GroupReplyStatus.Answered, answers, null));
            else late.Add(CollectAsync(batches[i], grain.Collect(reply.Ticket, i)));
        }
        await Task.WhenAll(late);
    }

    /// <summary>Waits until a call ends or its time is up. Does not throw; the call's task holds the outcome.</summary>
    public async Task EndAsync(Task call)
    {
        await call.WaitAsync(attemptTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (call.IsFaulted) ConnectionLog.Failed(logger, call.Exception!.InnerException!.Message);
    }

    private IKvGrain GrainOf(int key) => _grains[key] ??= grains.GetGrain<IKvGrain>(key);

    private async Task CollectAsync(WaitingBatch batch, Task<GroupReplyMessage> call) =>
        batch.SetResult(await ReceiveAsync(batch.Way.Key, batch.Group, call));

    private async Task<GroupReply> ReceiveAsync(int key, GroupId group, Task<GroupReplyMessage> call)
    {
        await EndAsync(call);
        if (!call.IsCompletedSuccessfully) return Fail(call, key, group);
        GroupReplyMessage message = await call;
        var status = (GroupReplyStatus)message.Status;
        bool cannotServe = message.LeaderSilo is null
            && status is GroupReplyStatus.NotLeader or GroupReplyStatus.Unknown or GroupReplyStatus.Unavailable;
        keys.Learn(group.Value, key, message.ServedBy, message.LeaderSilo, cannotServe, message.TakesBundles);
        return new GroupReply(
            status, message.Answers, message.LeaderHint is { } leader ? new NodeName(leader) : null, message.Reason);
    }

    private GroupReply Fail(Task call, int key, GroupId group)
    {
        if (call.Exception?.InnerException is KvGrainException { Code: AccessDeniedException.ErrorCode } denied)
            throw new AccessDeniedException(denied.Message);
        keys.Fail(group.Value, key);
        return GroupReply.Of(GroupReplyStatus.Unknown);
    }
}
