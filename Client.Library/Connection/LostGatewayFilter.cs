using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>
/// Ends the calls of <see cref="IKvGrain"/> that a lost gateway will never answer. Orleans would wait for its response
/// timeout. It does not say which gateway a call took, so every call that is under way at a loss gets time for an
/// election. After that a read is repeated, and a write's outcome is unknown.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A source has a timer only until it is cancelled.")]
internal sealed class LostGatewayFilter : IOutgoingGrainCallFilter, IClusterConnectionStatusObserver
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2.5);

    // Cancelled a while after the next loss.
    private CancellationTokenSource _loss = new();

    public void NotifyGatewayCountChanged(
        int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
        if (currentNumberOfGateways < previousNumberOfGateways)
            Interlocked.Exchange(ref _loss, new()).CancelAfter(Grace);
    }

    public void NotifyClusterConnectionLost()
    {
    }

    // The excepted calls have timeouts of their own.
    public Task Invoke(IOutgoingGrainCallContext context) =>
        context.Request.GetInterfaceType() == typeof(IKvGrain) && context.Request.GetDefaultResponseTimeout() is null
            ? WatchAsync(context)
            : context.Invoke();

    private async Task WatchAsync(IOutgoingGrainCallContext context)
    {
        CancellationToken loss = Volatile.Read(ref _loss).Token;
        Task call = context.Invoke();
        await call.WaitAsync(loss)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (call.IsCompleted)
        {
            await call;
            return;
        }
        call.Ignore();
        IKvGrain grain = ((IAddressable)context.Grain).AsReference<IKvGrain>();
        context.Result = context.MethodName switch
        {
            nameof(IKvGrain.Get) => await grain.Get(At<byte[]>(0), At<KvFamily>(1), At<KvConsistency>(2)),
            nameof(IKvGrain.Read) => await grain.Read(At<byte[]>(0), At<KvFamily>(1), At<KvConsistency>(2)),
            nameof(IKvGrain.ReadMany) => await grain.ReadMany(At<byte[][]>(0), At<KvFamily>(1), At<KvConsistency>(2)),
            nameof(IKvGrain.Scan) => await grain.Scan(At<KvScan>(0)),
            _ => throw new KvGrainException("OutcomeUnknown", "A gateway was lost, and no answer has come; the write "
                + "may or may not be applied. Read before writing again."),
        };

        T At<T>(int index) => (T)context.Request.GetArgument(index)!;
    }
}
