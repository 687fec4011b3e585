using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Extensions;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how a silo on loopback tells its own account from the others.</summary>
public sealed class OtherAccountTests
{
    [RootFact]
    public async Task Only_a_connected_socket_of_this_account_is_no_stranger()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        foreach (AddressFamily family in (AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.Unspecified])
        {
            using TcpClient own = family == AddressFamily.Unspecified ? new TcpClient() : new TcpClient(family);
            await own.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
            using Socket accepted = await listener.AcceptSocketAsync();
            Assert.False(LocalAccounts.IsStranger(accepted.LocalEndPoint, accepted.RemoteEndPoint));
            // Linux shows a closed socket as root's, while its data can still be read.
            own.Close();
            Assert.True(LocalAccounts.IsStranger(accepted.LocalEndPoint, accepted.RemoteEndPoint));
        }

        string connect = $"exec 3<>/dev/tcp/127.0.0.1/{((IPEndPoint)listener.LocalEndpoint).Port}; read -r line <&3";
        using Process other =
            Process.Start("setpriv", ["--reuid=65534", "--regid=65534", "--clear-groups", "bash", "-c", connect]);
        using (Socket accepted = await listener.AcceptSocketAsync().WaitAsync(RaftTestCluster.Deadline))
            Assert.True(LocalAccounts.IsStranger(accepted.LocalEndPoint, accepted.RemoteEndPoint));
        await other.WaitForExitAsync();
    }

    private sealed class RootFactAttribute : ProbingFactAttribute
    {
        public override string? Probe() => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
            ? null
            : "The test needs root on Linux, to run a process under another account.";
    }
}
