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
    : IWitnessCalls
{
    private readonly IKvGrain?[] _grains = new IKvGrain?[GatewayKeys.Keys];
    private readonly IBundleGrain?[] _bundleGrains = new IBundleGrain?[GatewayKeys.Keys];
    private readonly IWitnessGrain?[] _witnessGrains = new IWitnessGrain?[GatewayKeys.Keys];
    private readonly RecentDelays _delays = new(attemptTimeout / 2, most: 4);

    private static TimeSpan Now => TimeProvider.System.GetElapsedTime(0);

    public Task<GroupReply> SendAsync(int key, GroupId group, GroupRequest request) =>
        ReceiveAsync(key, group, GrainOf(key).Execute(group.Value, (byte)request.Kind, Payload.Of(request.Batch)));

    /// <summary>Sends batches that have the same key and kind as one bundle, and gives each its reply.</summary>
    public async Task SendAsync(IReadOnlyList<WaitingBatch> batches)
    {
        (int key, RequestKind kind) = batches[0].Way;
        if (batches is [var only])
        {
            await SendAloneAsync(only);
            return;
        }
        Task<BundleReplyMessage> call =
            BundleGrainOf(key).ExecuteMany((byte)kind, GroupsOf(batches), PayloadsOf(batches));
        if (await ReceiveAsync(batches, call) is not { } reply) return;
        Task late = CollectLateAsync(batches, reply.Answers, reply.Ticket);
        for (int i = 0; i < batches.Count; i++)
            if (reply.Answers[i] is { } answers) batches[i].SetResult(new(GroupReplyStatus.Answered, answers, null));
        await late;
    }

    public Task<WitnessReplyMessage?> ReadAndTestifyAsync(IReadOnlyList<WaitingBatch> bundle, uint[] askedAbout)
    {
        int key = bundle[0].Way.Key;
        IWitnessGrain grain = _witnessGrains[key] ??= GrainOf(key).AsReference<IWitnessGrain>();
        return ReceiveAsync(bundle, grain.ReadAndTestify(GroupsOf(bundle), PayloadsOf(bundle), askedAbout));
    }

    public Task CollectLateAsync(IReadOnlyList<WaitingBatch> bundle, byte[]?[] answers, Guid ticket)
    {
        List<Task> late = [];
        for (int i = 0; i < bundle.Count; i++)
        {
            keys.NoteBundled(bundle[i].Group.Value, wasLate: answers[i] is null);
            if (answers[i] is null) late.Add(CollectAsync(bundle[i], ticket, i));
        }
        return Task.WhenAll(late);
    }

    public async Task SendAloneAsync(WaitingBatch batch) =>
        batch.SetResult(await SendAsync(batch.Way.Key, batch.Group, batch.Request));

    /// <summary>Waits until a call ends or its time is up. Does not throw; the call's task holds the outcome.</summary>
    public async Task EndAsync(Task call)
    {
        TimeSpan began = Now, limit = attemptTimeout * _delays.FactorAt(began);
        await call.WaitAsync(limit)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (call.IsFaulted) ConnectionLog.Failed(logger, call.Exception!.InnerException!.Message);
        if (!call.IsCompleted) _ = LearnFromLateReplyAsync(call, began, limit);
        // A raised limit stays up for as long as replies need it.
        else if (limit > attemptTimeout && call.IsCompletedSuccessfully) _delays.Note(Now - began, Now);
    }

    /// <summary>
    /// If every reply came after the limit, no attempt would ever succeed. So a reply that is a little late raises the
    /// limit. A gateway that is dead never replies, and one that was paused replies much later.
    /// </summary>
    private async Task LearnFromLateReplyAsync(Task call, TimeSpan began, TimeSpan limit)
    {
        await call.WaitAsync(2 * limit)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (call.IsCompletedSuccessfully) _delays.Note(Now - began, Now);
    }

    private IKvGrain GrainOf(int key) => _grains[key] ??= grains.GetGrain<IKvGrain>(key);

    private IBundleGrain BundleGrainOf(int key) => _bundleGrains[key] ??= GrainOf(key).AsReference<IBundleGrain>();

    private static uint[] GroupsOf(IReadOnlyList<WaitingBatch> bundle) =>
        [.. bundle.Select(static batch => batch.Group.Value)];

    private static byte[][] PayloadsOf(IReadOnlyList<WaitingBatch> bundle) =>
        [.. bundle.Select(static batch => Payload.Of(batch.Request.Batch))];

    /// <returns>The reply to a bundle; null if the call failed, in which case the batches get their replies.</returns>
    private async Task<T?> ReceiveAsync<T>(IReadOnlyList<WaitingBatch> bundle, Task<T> call)
        where T : class
    {
        await EndAsync(call);
        if (call.IsCompletedSuccessfully) return await call;
        foreach (WaitingBatch batch in bundle) batch.SetResult(Fail(call, batch.Way.Key, batch.Group));
        return null;
    }

    private async Task CollectAsync(WaitingBatch batch, Guid ticket, int place) => batch.SetResult(
        await ReceiveAsync(batch.Way.Key, batch.Group, BundleGrainOf(batch.Way.Key).Collect(ticket, place)));

    private async Task<GroupReply> ReceiveAsync(int key, GroupId group, Task<GroupReplyMessage> call)
    {
        await EndAsync(call);
        if (!call.IsCompletedSuccessfully) return Fail(call, key, group);
        GroupReplyMessage message = await call;
        var status = (GroupReplyStatus)message.Status;
        bool cannotServe = message.LeaderSilo is null
            && status is GroupReplyStatus.NotLeader or GroupReplyStatus.Unknown or GroupReplyStatus.Unavailable;
        keys.Learn(group.Value, key, message.ServedBy, message.LeaderSilo, cannotServe, message.TakesBundles,
            message.IsWitness);
        return new GroupReply(
            status, message.Answers, message.LeaderHint is { } leader ? new NodeName(leader) : null, message.Reason);
    }

    private GroupReply Fail(Task call, int key, GroupId group)
    {
        if (call.Exception?.InnerException is KvGrainException { Code: AccessDeniedException.ErrorCode } denied)
            throw new AccessDeniedException(denied.Message);
        // The gateway lacks the memory for this call, and has not run it.
        if (call.Exception?.InnerException is KvGrainException { Code: "Unavailable" or "BatchTooLarge" } refused)
            return GroupReply.Of(GroupReplyStatus.Busy, reason: refused.Message);
        keys.Fail(group.Value, key);
        return GroupReply.Of(GroupReplyStatus.Unknown);
    }
}
