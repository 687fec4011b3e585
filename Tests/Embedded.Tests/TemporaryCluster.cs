using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>An embedded cluster in a temporary directory, which is deleted when the cluster is disposed of.</summary>
internal sealed class TemporaryCluster : IAsyncDisposable
{
    /// <summary>How long a call may take, even on a very slow machine.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private EmbeddedCluster? _cluster;

    public string Directory { get; } = System.IO.Directory.CreateTempSubdirectory("embedded-").FullName;

    public EmbeddedCluster Cluster => _cluster ?? throw new InvalidOperationException("The cluster is not started.");

    /// <summary>The cluster as the shell sees it.</summary>
    public ShellHost Host => new(Cluster.Client, Cluster, Cluster, Cluster);

    /// <summary>Starts the cluster, or starts it again with the data in the directory.</summary>
    public async Task<EmbeddedCluster> StartAsync(Func<EmbeddedOptions, EmbeddedOptions>? change = null)
    {
        await StopAsync();
        // Every test waits for elections, so use the shortest timeouts that still work on a busy machine.
        var options = new EmbeddedOptions
        {
            DataDirectory = Directory,
            // A new log segment is filled with zeros. At the default size, that takes longer than most tests.
            LogSegmentBytes = 4 << 20,
            Replica = new ReplicaOptions { ElectionTimeout = TimeSpan.FromMilliseconds(150),
                HeartbeatInterval = TimeSpan.FromMilliseconds(50) },
            Client = new KvClientOptions { Timeout = Patience },
        };
        options = change?.Invoke(options) ?? options;
        _cluster = await EmbeddedCluster.StartAsync(options);
        if (!options.StartsWithoutMajority) await _cluster.WaitForLeadersAsync();
        return _cluster;
    }

    /// <summary>Starts the cluster for the tests that all hosts share.</summary>
    public async Task<ShellHost> StartHostAsync(KvClientOptions? client = null)
    {
        await StartAsync(options => options with { Client = client ?? options.Client });
        return Host;
    }

    /// <summary>A status in which every group has a leader. On a slow machine, an election can begin at any time.
    /// </summary>
    public async Task<ClusterStatus> StatusWithLeadersAsync()
    {
        using var deadline = new CancellationTokenSource(3 * Patience);
        while (true)
        {
            await Cluster.WaitForLeadersAsync(deadline.Token);
            ClusterStatus status = await Cluster.GetStatusAsync(deadline.Token);
            if (status.Groups.All(group => group.Leader is not null)) return status;
        }
    }

    public async Task StopAsync()
    {
        if (_cluster is not null) await _cluster.DisposeAsync();
        _cluster = null;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        System.IO.Directory.Delete(Directory, recursive: true);
    }
}
