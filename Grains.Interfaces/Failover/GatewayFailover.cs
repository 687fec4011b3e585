using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization.Invocation;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Sends each call of <see cref="IKvGrain"/> through a gateway that serves, whatever grain key its caller has used. If
/// that gateway is lost, a read is repeated and a write's outcome is unknown. Orleans itself would keep the gateway
/// while its connection looks open, and let each call wait for the response timeout. Thread-safe.
/// </summary>
internal sealed class GatewayFailover(
    OrleansRuntimes orleans, GatewayProber prober, IOptions<ClientMessagingOptions> messaging) : IKvCallPath
{
    private const int MaxReadAttempts = 3;

    private readonly ServingGateways _gateways = prober.Gateways;
    private readonly int _maxMessageBytes = messaging.Value.MaxMessageBodySize;

    public async Task<T?> InvokeAsync<T>(GrainReference grain, IInvokable call)
    {
        CallSizes.Check(call, maxCallBytes: _maxMessageBytes);
        try
        {
            await prober.BeginCallAsync().ConfigureAwait(false);
            for (int attempt = 1; attempt <= MaxReadAttempts; attempt++)
            {
                // An open watch stays on its silo, and any other gateway would have to forward the call.
                ServingGateways.Gateway? gateway = _gateways.Choose((call.GetArgument(0) as KvWatch)?.Silo);
                Task<T?> sent = orleans.Unfiltered.InvokeMethodAsync<T>(
                    gateway is null ? grain : (GrainReference)prober.GrainOf(gateway.Key), call,
                        ((IRequest)call).Options).AsTask();
                await ((Task)sent).WaitAsync(gateway?.Loss.Token ?? default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (sent.IsCompleted)
                {
                    if (gateway is not null && sent.Exception?.InnerException is null or KvGrainException) _gateways.NoteAnswered(gateway);
                    return await sent;
                }
                sent.Ignore();
                if (StoreCallAttribute.KindOf(call.GetMethod()) != CallKind.Read)
                    throw new KvGrainException("OutcomeUnknown", "The call's gateway was lost before it answered; the write "
                        + "may or may not be applied. Read before writing again.");
            }
            throw new KvGrainException("Unavailable", $"{MaxReadAttempts} gateways were lost before they answered. Try again.");
        }
        finally
        {
            prober.EndCall();
        }
    }
}
