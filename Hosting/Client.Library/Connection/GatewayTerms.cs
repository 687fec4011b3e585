using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>Keeps what the cluster has last said about calls of <see cref="IKvGrain"/>: whether they may travel in
/// batches, and their limits. Thread-safe.</summary>
internal sealed class GatewayTerms : IClusterConnectionStatusObserver
{
    private Terms? _current;

    /// <summary>Null at the start, and after all connections were lost: the silos may have a new build then.</summary>
    public Terms? Current => Volatile.Read(ref _current);

    public void Learn(Terms terms) => Volatile.Write(ref _current, terms);

    /// <summary>Records that a gateway has answered, unless its answer has brought terms.</summary>
    public void NoteAnswered() => Interlocked.CompareExchange(ref _current, Terms.Untold, null);

    public void NotifyClusterConnectionLost() => Volatile.Write(ref _current, null);

    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways, bool connectionRecovered)
    {
    }

    /// <param name="BatchedCallTimeout">Null if each call must travel alone.</param>
    internal sealed record Terms(TimeSpan? BatchedCallTimeout, int MaxValueBytes)
    {
        /// <summary>The store has not formed, or a call filter of the application refuses to send the routes.</summary>
        public static Terms Untold { get; } = new(null, CallSizes.MaxValueBytes);

        public static Terms Of(RoutesMessage message, StoreLimits limits) => new(message.BatchedCallTimeout, limits.MaxValueBytes);
    }
}
