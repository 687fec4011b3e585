using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Sends batches through gateways, with a time limit on each attempt, and learns from the replies where the groups'
/// leaders are. Thread-safe.
/// </summary>
internal sealed class GatewayCalls(GatewayProber prober, GroupLeaders leaders, TimeSpan attemptTimeout, ILogger logger)
    : IWitnessCalls
{
    private readonly ConcurrentDictionary<long, (IBundleGrain Bundles, IWitnessGrain Witness)> _grains = new();
    private readonly RecentDelays _delays = new(attemptTimeout / 2, most: 4);

    private static TimeSpan Now => TimeProvider.System.GetElapsedTime(0);

    /// <summary>Sends a bundle, and gives each of its batches a reply.</summary>
    public async Task SendAsync(IReadOnlyList<WaitingBatch> bundle)
    {
        if (bundle is [var only])
        {
            await SendAloneAsync(only);
            return;
        }
        Task<BundleReplyMessage> call =
            GrainsOf(bundle[0]).Bundles.ExecuteMany(bundle[0].Request.WireKind, GroupsOf(bundle), PayloadsOf(bundle));
        if (await ReceiveAsync(bundle, call) is not { } reply) return;
        Task late = CollectLateAsync(bundle, reply.Answers, reply.Ticket);
        for (int i = 0; i < bundle.Count; i++)
            if (reply.Answers[i] is { } answers) bundle[i].SetResult(new(GroupReplyStatus.Answered, answers, null));
        await late;
    }

    public Task<WitnessReplyMessage?> ReadAndTestifyAsync(IReadOnlyList<WaitingBatch> bundle, uint[] askedAbout) =>
        ReceiveAsync(bundle,
            GrainsOf(bundle[0]).Witness.ReadAndTestify(GroupsOf(bundle), PayloadsOf(bundle), askedAbout));

    public Task CollectLateAsync(IReadOnlyList<WaitingBatch> bundle, byte[]?[] answers, Guid ticket)
    {
        List<Task> late = [];
        for (int i = 0; i < bundle.Count; i++)
        {
            bundle[i].Lateness?.NoteBundle(wasLate: answers[i] is null);
            if (answers[i] is null) late.Add(ReceiveAsync(bundle[i], GrainsOf(bundle[i]).Bundles.Collect(ticket, i)));
        }
        return Task.WhenAll(late);
    }

    public Task SendAloneAsync(WaitingBatch batch) => ReceiveAsync(batch,
        prober.GrainOf(batch.Gateway.Key).Execute(batch.Group.Value, batch.Request.WireKind,
            Payload.Of(batch.Request.Batch)));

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

    private (IBundleGrain Bundles, IWitnessGrain Witness) GrainsOf(WaitingBatch batch) => _grains.GetOrAdd(
        batch.Gateway.Key, static (_, grain) => (grain.AsReference<IBundleGrain>(), grain.AsReference<IWitnessGrain>()),
        prober.GrainOf(batch.Gateway.Key));

    private static uint[] GroupsOf(IReadOnlyList<WaitingBatch> bundle) =>
        [.. bundle.Select(static batch => batch.Group.Value)];

    private static byte[][] PayloadsOf(IReadOnlyList<WaitingBatch> bundle) =>
        [.. bundle.Select(static batch => Payload.Of(batch.Request.Batch))];

    /// <returns>The reply to a bundle; null if the call failed, in which case the batches get their replies.</returns>
    private async Task<T?> ReceiveAsync<T>(IReadOnlyList<WaitingBatch> bundle, Task<T> call)
        where T : class
    {
        await EndAsync(call);
        if (!call.IsCompletedSuccessfully)
        {
            foreach (WaitingBatch batch in bundle) batch.SetResult(Fail(call, batch));
            return null;
        }
        prober.Gateways.NoteAnswered(bundle[0].Gateway);
        return await call;
    }

    private async Task ReceiveAsync(WaitingBatch batch, Task<GroupReplyMessage> call)
    {
        await EndAsync(call);
        if (!call.IsCompletedSuccessfully)
        {
            batch.SetResult(Fail(call, batch));
            return;
        }
        GroupReplyMessage reply = await call;
        leaders.NoteReply(batch.Group, batch.Gateway, reply);
        batch.SetResult(new GroupReply((GroupReplyStatus)reply.Status, reply.Answers,
            reply.LeaderHint is { } leader ? new NodeName(leader) : null, reply.Reason));
    }

    private GroupReply Fail(Task call, WaitingBatch batch)
    {
        if (call.Exception?.InnerException is KvGrainException { Code: AccessDeniedException.ErrorCode } denied)
            throw new AccessDeniedException(denied.Message);
        // The gateway lacks the memory for this call, and has not run it.
        if (call.Exception?.InnerException is KvGrainException { Code: "Unavailable" or "BatchTooLarge" } refused)
            return GroupReply.Of(GroupReplyStatus.Busy, reason: refused.Message);
        leaders.NoteMissedReply(batch.Group, batch.Gateway);
        return GroupReply.Of(GroupReplyStatus.Unknown);
    }
}
