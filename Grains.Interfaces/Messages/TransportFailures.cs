namespace Orleans.Raft.Grains.Interfaces;

internal static class TransportFailures
{
    /// <summary>Whether Orleans has failed a call because no grain has answered it.</summary>
    public static bool IsOfTransport(this Exception failure) => failure is TimeoutException or OrleansMessageRejectionException
        or GatewayTooBusyException or Runtime.Messaging.ConnectionFailedException;
}
