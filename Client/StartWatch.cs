using System.Net.Sockets;
using Orleans.Raft.Common;
using Orleans.Runtime.Messaging;

namespace Orleans.Raft.Client;

/// <summary>Tells the user why a start does not end, long before <c>--connect-within</c> is over.</summary>
internal sealed class StartWatch : IClusterConnectionStatusObserver
{
    public const string Advice = "Connect to a silo's gateway port, 30000 by default, and not to its silo port. "
        + "Use the address that the silo advertises, or a tunnel on a loopback address with the same port number.";

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Longer than the retries of a refused connection, which end with a message of their own.</summary>
    private static readonly TimeSpan SilenceLimit = TimeSpan.FromSeconds(8);

    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _timedOut = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Says what listens on a port at which Orleans has found no gateway; null if nothing does.</summary>
    public static async Task<string?> DescribeAsync(HostAddress address, string clusterId, ClusterTls? tls)
    {
        try
        {
            using SeedChannel channel = await SeedChannel.ConnectAsync(address, tls, CancellationToken.None);
            byte[] hello = new SeedHello(clusterId, null, null, [], false, []).Encode();
            SeedHello.Decode(await channel.CallAsync(SeedMessageKind.Hello, hello, AnswerTimeout));
            return $"{address} is a seed's port, but kv needs a silo's gateway. By default that is --gateways "
                + $"{address with { Port = HostAddress.GatewayPort }}.";
        }
        catch (Exception failure) when (SeedStream.IsBroken(failure))
        {
            return failure is SocketException or OperationCanceledException
                ? null
                : $"{address} accepts connections, but does not answer as a gateway. {Advice}";
        }
    }

    /// <summary>Writes one line if connections lead to no answer, or if connecting times out.</summary>
    public async Task WarnIfUnansweredAsync(Task starting, ClientSecurity security, string ways)
    {
        Task silent = WaitAfterConnectionAsync();
        Task first = await Task.WhenAny(starting, silent, _timedOut.Task);
        // A silo that has said why it does not admit the client is no wrong port.
        if (first == starting || security.Problem is not null) return;
        await Console.Error.WriteLineAsync(first == silent
            ? $"Waiting: connections {ways} are accepted, but no gateway answers. {Advice}"
            : $"Waiting: no silo answers {ways}. Check the host, the firewall, and that the port is a gateway's.");
    }

    /// <summary>Orleans reports a timeout, unlike a refusal, without a cause.</summary>
    public void NoteFailure(Exception failure)
    {
        if (failure.GetBaseException() is ConnectionFailedException { Message: var text }
            && text.Contains("timed out", StringComparison.Ordinal)) _timedOut.TrySetResult();
    }

    public void NotifyGatewayCountChanged(int currentNumberOfGateways, int previousNumberOfGateways,
        bool connectionRecovered)
    {
        if (currentNumberOfGateways > 0) _connected.TrySetResult();
    }

    public void NotifyClusterConnectionLost()
    {
    }

    /// <summary>A silo port ends each connection, and Orleans opens the next one, so the first one counts.</summary>
    private async Task WaitAfterConnectionAsync()
    {
        await _connected.Task;
        await Task.Delay(SilenceLimit);
    }
}
