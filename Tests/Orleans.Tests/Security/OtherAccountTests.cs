using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Node;
using Orleans.Raft.Processes;
using Orleans.Raft.Storage;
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

        using Process other = ConnectAsNobody(((IPEndPoint)listener.LocalEndpoint).Port);
        using (Socket accepted = await listener.AcceptSocketAsync().WaitAsync(RaftTestCluster.Deadline))
            Assert.True(LocalAccounts.IsStranger(accepted.LocalEndPoint, accepted.RemoteEndPoint));
        await other.WaitForExitAsync();
    }

    [RootFact]
    public async Task A_silo_with_only_a_node_refuses_other_accounts_too()
    {
        await using var folders = new ApplicationSilos();
        var log = new LoggedLines();
        (int siloPort, int gatewayPort) = (ReservedPorts.Next(), ReservedPorts.Next());
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(log);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(siloPort, gatewayPort).AddOrleansRaft(raft =>
        {
            raft.Nodes = [new("bare")];
            raft.OpenStorage = (_, context) =>
                NodeStorage.OpenOwnedAsync(new LocalDisk(folders.DirectoryOf("bare")), context);
        }).Configure<SiloOptions>(options => options.SiloName = "bare"));
        using IHost host = builder.Build();
        await host.StartAsync();
        foreach ((int port, string name) in new[] { (siloPort, "silo"), (gatewayPort, "gateway") })
        {
            using Process other = ConnectAsNobody(port);
            await log.WaitForAsync($"to the {name} port: {LocalAccounts.Stranger}");
            await other.WaitForExitAsync();
        }
        await host.StopAsync();
    }

    [RootFact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_silo_warns_if_the_system_hides_the_accounts_of_its_callers()
    {
        await using var folders = new ApplicationSilos();
        ProcessStartInfo silo = ProgramFiles.Command(ProgramFiles.Find("Silo"),
        [
            "--name", "a", "--nodes", "a", "--groups", "1", "--data", folders.DirectoryOf("a"),
            "--silo-port", $"{ReservedPorts.Next()}", "--gateway-port", $"{ReservedPorts.Next()}",
        ]);
        const string HideTables = "mount -t tmpfs none /proc/$$/net && exec \"$@\"";
        using ProgramProcess hidden = ProgramProcess.Start(new ProcessStartInfo("unshare",
            ["--mount", "sh", "-c", HideTables, "sh", silo.FileName, .. silo.ArgumentList]));
        Assert.Equal("ready a", await hidden.ReadLineAsync());
        await RaftTestCluster.WaitAsync("the silo has warned", () => hidden.Errors.Contains("[311] Every account"));
    }

    /// <summary>The process ends when the other end closes the connection.</summary>
    private static Process ConnectAsNobody(int port) => Process.Start("setpriv",
    [
        "--reuid=65534", "--regid=65534", "--clear-groups", "bash", "-c",
        $"exec 3<>/dev/tcp/127.0.0.1/{port}; read -r line <&3",
    ]);

    private sealed class RootFactAttribute : ProbingFactAttribute
    {
        public override string? Probe() => OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
            ? null
            : "The test needs root on Linux, to run a process under another account.";
    }
}
