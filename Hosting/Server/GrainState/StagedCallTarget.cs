using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The extension through which a grain gets its staged calls. Only silos and administrators may call it.</summary>
[Alias("Orleans.Raft.IStagedCallTarget")]
internal interface IStagedCallTarget : IGrainExtension
{
    /// <param name="rows">Each is an encoded <see cref="StagedCall"/>.</param>
    [Alias("DeliverStagedCalls")]
    Task<DeliveryReply> DeliverStagedCalls([Immutable] byte[][] rows);
}

/// <summary>A <see cref="DeliveryAnswer"/> as it is sent.</summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.DeliveryReply")]
internal sealed record DeliveryReply([property: Id(0)] byte[] Verdicts, [property: Id(1)] string? Reason);

internal sealed class StagedCallTarget(IGrainContextAccessor contexts, SiloCalls silo) : IStagedCallTarget
{
    public async Task<DeliveryReply> DeliverStagedCalls(byte[][] rows)
    {
        IGrainContext grain = contexts.GrainContext!;
        AtomicGrain atomic = ActivationWrites.Of(grain).Atomic ?? throw new InvalidOperationException(
            $"{grain.GrainId} has no atomic method in the build of its silo, so its staged calls have not run.");
        StagedCall[] calls = Array.ConvertAll(rows, row => StagedCall.Decode(default, row));
        DeliveryAnswer answer = await atomic.DeliverAsync(calls, silo);
        return new DeliveryReply(Array.ConvertAll(answer.Verdicts, verdict => (byte)verdict), answer.Reason);
    }
}
