using System.Diagnostics;
using System.Net;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Upgrade;

/// <summary>Three silo processes that <c>deploy/upgrade</c> restarts. This class stands in for the service
/// manager.</summary>
internal sealed class UpgradeSilos
{
    private const string Request = "restart ";

    private readonly int[] _healthPorts = [.. Enumerable.Range(0, SiloCluster.Count).Select(_ => Ports.FreePort())];

    public UpgradeSilos(string directory, string[] arguments) =>
        Cluster = new SiloCluster(directory, [.. _healthPorts.Select(port => new SiloSeat(
            IPAddress.Loopback, Ports.FreePort(), Ports.FreePort(), ["env", $"OrleansRaft__HealthPort={port}"]))],
            SiloCluster.Count, arguments);

    public SiloCluster Cluster { get; }

    /// <param name="restart">
    /// Stops a silo and starts it again. It does not wait until the silo is ready; the script does that.
    /// </param>
    /// <returns>The script's exit code.</returns>
    public async Task<int> RunScriptAsync(int[] silos, string[] options, Func<int, Task> restart)
    {
        using Process script = Process.Start(new ProcessStartInfo($"{ProgramFiles.Repository}/deploy/upgrade",
        [
            "--kv", $"dotnet '{ProgramFiles.Find("Client")}' --gateways {Cluster.Gateways}",
            "--restart", $"echo {Request}{{}}; read -r", "--settle", "0", "--timeout", "120", .. options,
            .. silos.Select(silo => $"{SiloCluster.NameOf(silo)}=http://127.0.0.1:{_healthPorts[silo]}"),
        ]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        await using StreamWriter answers = script.StandardInput;
        while (await script.StandardOutput.ReadLineAsync() is { } line)
        {
            if (line.StartsWith(Request, StringComparison.Ordinal))
            {
                await restart(silos.Single(silo => line == Request + SiloCluster.NameOf(silo)));
                await answers.WriteLineAsync();
            }
            else Console.WriteLine($"    {line}");
        }
        await script.WaitForExitAsync();
        return script.ExitCode;
    }
}
