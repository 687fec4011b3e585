using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>
/// Sends a round: it divides the batches by the silos of their leaders, and sends one message to each. The overhead of
/// a message is far greater than the cost of its content. Thread-safe.
/// </summary>
/// <param name="send">Sends a bundle, and gives each of its batches a reply.</param>
internal sealed class RoundSender(GroupLeaders leaders, WitnessPlanner planner,
    Func<IReadOnlyList<WaitingBatch>, Task> send)
{
    /// <summary>Returns why the silos refuse this client; null if they do not.</summary>
    public Func<string?> Refusal { private get; init; } = () => null;

    private GroupReply NoGateway =>
        GroupReply.Of(GroupReplyStatus.Unavailable, reason: Refusal()?.TrimEnd('.') ?? "no gateway answers");

    /// <summary>Gives every batch its reply, or an exception. Never throws.</summary>
    public Task SendAsync(WaitingBatch[] round)
    {
        List<Task> sending = [];
        List<WaitingBatch> bundled = [];
        foreach (WaitingBatch batch in round)
        {
            if (leaders.Choose(batch.Group, out bool mayBundle) is not { } gateway)
            {
                batch.SetResult(NoGateway);
                continue;
            }
            batch.Gateway = gateway;
            if (mayBundle && round.Length > 1 && !batch.TravelsAlone) bundled.Add(batch);
            else sending.Add(SendOrFailAsync([batch], send));
        }
        if (bundled.Count == 0) return Task.WhenAll(sending);
        List<List<WaitingBatch>> bundles = WaitingBatch.Bundle(bundled);
        // Planning runs inside SendOrFailAsync, which passes any exception to the callers of the batches.
        var reads = new Lazy<WitnessedReads?>(() => planner.Plan(bundles.FindAll(HoldsLinearizableReads)));
        foreach (List<WaitingBatch> bundle in bundles)
        {
            sending.Add(SendOrFailAsync(bundle,
                HoldsLinearizableReads(bundle) ? bundle => reads.Value?.SendAsync(bundle) ?? send(bundle) : send));
        }
        return Task.WhenAll(sending);
    }

    private static bool HoldsLinearizableReads(List<WaitingBatch> bundle) =>
        bundle[0].Request.Kind == RequestKind.LinearizableRead;

    private static async Task SendOrFailAsync(IReadOnlyList<WaitingBatch> bundle,
        Func<IReadOnlyList<WaitingBatch>, Task> send)
    {
        try
        {
            await send(bundle);
        }
#pragma warning disable CA1031 // Every exception is passed to the callers.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            foreach (WaitingBatch batch in bundle) batch.TrySetException(failure);
        }
    }
}
