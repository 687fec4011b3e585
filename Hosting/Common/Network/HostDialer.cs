using System.Net;
using System.Net.Sockets;

namespace Orleans.Raft.Common;

/// <summary>
/// Connects to a host that has several addresses. An address whose packets are dropped delays the next one only for a
/// moment, because the attempts overlap (RFC 8305).
/// </summary>
internal static class HostDialer
{
    /// <summary>How long an attempt usually runs alone.</summary>
    public static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>Resolves the host's name anew, and connects. IPv4 comes first, because silos prefer it too.</summary>
    /// <exception cref="SocketException">The name does not resolve, or all its addresses have failed.</exception>
    public static async Task<Socket> ConnectAsync(HostAddress host, HostNames names, CancellationToken token)
    {
        HostAnswer answer = await names.ResolveAsync(host.Host, token);
        if (answer.IsMissing || answer.Addresses is [])
            throw new SocketException((int)answer.Failure!.SocketErrorCode, answer.Failure.Message);
        return await ConnectAsync(
            answer.Addresses.OrderBy(address => address.AddressFamily), host.Port, HeadStart, token);
    }

    /// <summary>Returns the first connection to any of the addresses. There must be at least one.</summary>
    /// <param name="headStart">How long an attempt runs before the next one begins, unless it fails sooner.</param>
    /// <exception cref="SocketException">All addresses have failed. This is the failure of the first.</exception>
    public static async Task<Socket> ConnectAsync(
        IEnumerable<IPAddress> addresses, int port, TimeSpan headStart, CancellationToken token)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(token);
        List<Task<Socket>> attempts = [];
        foreach (IPAddress address in addresses)
        {
            attempts.Add(AttemptAsync(new IPEndPoint(address, port), race));
            await Task.WhenAny(attempts[^1], Task.Delay(headStart, race.Token));
            if (race.IsCancellationRequested) break;
        }
        await ((Task)Task.WhenAll(attempts)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task<Socket> chosen = attempts.Find(attempt => attempt.IsCompletedSuccessfully) ?? attempts[0];
        foreach (Task<Socket> other in attempts.Where(attempt => attempt != chosen && attempt.IsCompletedSuccessfully))
            (await other).Dispose();
        return await chosen;
    }

    /// <summary>An attempt that succeeds ends the race.</summary>
    private static async Task<Socket> AttemptAsync(IPEndPoint endpoint, CancellationTokenSource race)
    {
        var socket = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(endpoint, race.Token);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
        await race.CancelAsync();
        return socket;
    }
}
