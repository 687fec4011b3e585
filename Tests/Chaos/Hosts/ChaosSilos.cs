using Orleans.Raft.Processes;

namespace Orleans.Raft.Chaos;

/// <summary>Three silo processes, and their client in a fourth process that suffers no faults.</summary>
/// <param name="arguments">Additional command-line options for the silos.</param>
internal sealed class ChaosSilos(string directory, int clients, params string[] arguments) : IDisposable
{
    /// <summary>The files are small, so that a run compacts the log and takes snapshots many times.</summary>
    public SiloCluster Cluster { get; } = new(directory, ["--log-segment", "1", "--snapshot-after", "1", .. arguments]);

    public StoreLink Link { get; } = new(clients);

    public async Task StartAsync(CancellationToken cancellation)
    {
        await RestartAsync(cancellation);
        string[] options = ["--gateways", Cluster.Gateways, "--clients", $"{clients}"];
        await Link.StartAsync(() => StoreProcess.StartAsync(
            ProgramFiles.Command(ProgramFiles.Find("Chaos.Silos"), options), Path.Combine(directory, "client.log"),
            cancellation));
    }

    /// <summary>Starts the silos that do not run, and waits until all are ready.</summary>
    public Task RestartAsync(CancellationToken cancellation)
    {
        Cluster.StartMissing();
        return Cluster.ReadyAsync(cancellation);
    }

    /// <inheritdoc cref="IChaosHost.FindProblemsAsync"/>
    public async Task<IReadOnlyList<string>> FindProblemsAsync()
    {
        if (!Link.Process.IsRunning) return ["the client's process ended by itself; see client.log"];
        string[] ended = [.. Enumerable.Range(0, SiloCluster.Count).Where(silo => !Cluster.IsRunning(silo))
            .Select(silo => $"{SiloCluster.NameOf(silo)} ended by itself; see its log")];
        if (ended.Length > 0) return ended;
        return [.. (await Link.StatusAsync()).Where(n => !n.IsUp || n.HasFailed).Select(n => n.ToString())];
    }

    public void Dispose()
    {
        Link.Dispose();
        Cluster.Dispose();
    }
}
