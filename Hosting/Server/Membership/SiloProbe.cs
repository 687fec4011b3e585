using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Server;

/// <summary>The result of an attempt to connect to a silo.</summary>
internal enum ProbeResult
{
    /// <summary>The silo runs.</summary>
    Answered,

    /// <summary>The silo's process has ended.</summary>
    Ended,

    /// <summary>The silo did not answer. It may still run.</summary>
    NoAnswer,
}

/// <summary>Tries to connect to silos.</summary>
internal sealed class SiloProbe(TimeProvider time)
{
    /// <summary>Long enough for the operating system to send a lost packet again once.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Windows repeats a refused attempt for about two seconds before it reports the refusal.</summary>
    private static readonly TimeSpan RefusalTimeout = OperatingSystem.IsWindows() ? TimeSpan.FromSeconds(5) : ConnectTimeout;

    private readonly LocalMachine _machine = new();

    /// <summary>Tries to connect to a silo. On this machine, a refused connection proves that the silo's process has
    /// ended. On another machine, a firewall may have refused it.</summary>
    public async Task<ProbeResult> ConnectAsync(IPEndPoint silo, CancellationToken cancellationToken)
    {
        using var socket = new Socket(silo.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var timeout = new CancellationTokenSource(_machine.Has(silo.Address) ? RefusalTimeout : ConnectTimeout, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await socket.ConnectAsync(silo, ended.Token);
            return ProbeResult.Answered;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.ConnectionRefused && _machine.Has(silo.Address)
                ? ProbeResult.Ended
                : ProbeResult.NoAnswer;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return ProbeResult.NoAnswer;
        }
    }
}
