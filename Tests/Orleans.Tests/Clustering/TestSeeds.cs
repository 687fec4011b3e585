using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Common;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Seeds without silos, with real sockets and directories.</summary>
internal sealed class TestSeeds : IAsyncDisposable
{
    public const string Cluster = "test";

    private readonly string _directory = Directory.CreateTempSubdirectory("seeds-").FullName;
    private readonly List<IAsyncDisposable> _open = [];

    public string DirectoryOf(string name) => Path.Combine(_directory, name);

    public SeedGroup Create(string name, int port, int[] list, string cluster = Cluster, ILogger? logger = null) =>
        Keep(new SeedGroup(cluster, HostAddress.ParseSeeds(ReservedPorts.AsSeeds(list)),
            new SeedSettings(name, DirectoryOf(name), new(IPAddress.Loopback, port), new("127.0.0.1", port), 3)
            {
                GoneAfter = TimeSpan.FromSeconds(2),
            }, logger ?? NullLogger.Instance));

    /// <summary>Creates a seed at 127.0.0.<paramref name="host"/> whose list is one name.</summary>
    /// <param name="resolve">The last numbers of the addresses that DNS gives this seed.</param>
    public SeedGroup CreateBehindName(int host, int port, int? firstSilos, Func<int[]> resolve, ILogger? logger = null)
    {
        var self = new HostAddress($"127.0.0.{host}", port);
        var endpoint = new IPEndPoint(IPAddress.Parse(self.Host), port);
        return Keep(new SeedGroup(Cluster, [self],
            new SeedSettings($"s{host}", DirectoryOf($"s{host}"), endpoint, self, 3)
            {
                GoneAfter = TimeSpan.FromSeconds(2),
                FirstSilos = firstSilos,
            }, logger ?? NullLogger.Instance, shared: new SharedName(new HostAddress("seeds", port),
                _ => Array.ConvertAll(resolve(), found => IPAddress.Parse($"127.0.0.{found}")))));
    }

    public Task<SeedGroup> StartAsync(string name, int port, params int[] list) => StartAsync(Create(name, port, list));

    public static async Task<SeedGroup> StartAsync(SeedGroup seed)
    {
        using var deadline = new CancellationTokenSource(RaftTestCluster.Deadline);
        await seed.StartAsync(deadline.Token);
        seed.JoinAfter(Task.CompletedTask);
        return seed;
    }

    /// <summary>Starts the seeds a, b, c and so on.</summary>
    public Task<SeedGroup[]> StartAllAsync(int[] ports) =>
        Task.WhenAll(ports.Select((port, i) => StartAsync($"{(char)('a' + i)}", port, ports)));

    public SeedLinks Link(params int[] list)
    {
        SeedLinks links = Keep(new SeedLinks(Cluster, HostAddress.ParseSeeds(ReservedPorts.AsSeeds(list)), false));
        links.Start();
        return links;
    }

    public KvClient Connect(SeedLinks links, KvClientOptions? options = null) =>
        Keep(SeedConnection.CreateClient(links, options ?? RaftTestCluster.Patient));

    public KvClient Connect(params int[] list) => Connect(Link(list));

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable open in _open) await open.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private T Keep<T>(T open) where T : IAsyncDisposable
    {
        _open.Add(open);
        return open;
    }
}
