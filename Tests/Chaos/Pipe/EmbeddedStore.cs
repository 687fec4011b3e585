using System.Globalization;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Embedded;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>The child process of the embedded host. It runs all nodes and serves their clients over a pipe.</summary>
public static class EmbeddedStore
{
    public static async Task RunAsync(string data, int clients)
    {
        using ILoggerFactory loggers = LoggerFactory.Create(builder => builder
            .SetMinimumLevel(LogLevel.Debug)
            .AddSimpleConsole(console =>
            {
                console.SingleLine = true;
                console.TimestampFormat = "HH:mm:ss.fff ";
            })
            .AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace));
        // Small files, so that the log is compacted and snapshots are taken many times in a run.
        EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
        {
            DataDirectory = data,
            LogSegmentBytes = 1 << 20,
            Replica = new ReplicaOptions { SnapshotLogBytes = 1 << 20 },
            LoggerFactory = loggers,
        });
        await cluster.WaitForLeadersAsync();
        IKeyValueStore[] stores =
            [.. Enumerable.Range(0, clients).Select(i => cluster.CreateClient(ClientOptions.Of(i)))];
        using var server = new PipeServer(stores, cluster, cluster);
        await server.RunAsync();
        // The parent has closed the pipe, so nobody waits for an orderly shutdown.
        Environment.Exit(0);
    }

    /// <summary>The arguments of the child's command line.</summary>
    public static string[] Arguments(string data, int clients) =>
        ["store", "--data", data, "--clients", clients.ToString(CultureInfo.InvariantCulture)];
}
