using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Writes the folder <c>embedded</c> of an archive.</summary>
internal static class StoreWriter
{
    public static async Task WriteAsync(string release, string folder)
    {
        await using EmbeddedCluster cluster = await SampleStore.StartAsync(Path.Combine(folder, "data"));
        await cluster.WaitForLeadersAsync();
        (string full, string changes) = (Path.Combine(folder, "1.bak"), Path.Combine(folder, "2.bak"));
        bool hasIncrementalBackups = IsAtLeast(release, "0.3.0");
        await SampleStore.WriteAsync(cluster.Client, release, "early");
        await SampleStore.CauseSnapshotsAsync(cluster.Client);
        if (hasIncrementalBackups) await RunAsync(cluster.Client, cluster, "backup", full);
        await SampleStore.WriteAsync(cluster.Client, release, "late");
        if (hasIncrementalBackups) await RunAsync(cluster.Client, cluster, "backup", changes, "--since", full);
        else if (IsAtLeast(release, "0.2.0")) await RunAsync(cluster.Client, cluster, "backup", full);
        await File.WriteAllLinesAsync(
            Path.Combine(folder, "contents.txt"), await SampleStore.DescribeAsync(cluster.Client, release));
    }

    public static bool IsAtLeast(string release, string first) => Version.Parse(release) >= Version.Parse(first);

    /// <summary>Runs a command of the shell, and repeats it while the cluster is not ready for it.</summary>
    /// <param name="cluster">A silo of 0.2.0 has none, and its backup needs none.</param>
    public static async Task RunAsync(IKeyValueStore store, IClusterAdministration? cluster, params string[] words)
    {
        var shell = new ShellSession(store, cluster!, faults: null, nodes: null, new ShellOptions());
        for (int attempt = 1; await shell.ExecuteAsync(words) != 0; attempt++)
        {
            if (attempt == 30) throw new InvalidOperationException($"'{string.Join(' ', words)}' has failed.");
            await Task.Delay(TimeSpan.FromSeconds(1));
        }
    }
}
