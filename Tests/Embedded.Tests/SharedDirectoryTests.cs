using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>
/// Tests an embedded store whose data directory also holds the data of silos. Both use <c>./data</c> by default.
/// </summary>
public sealed class SharedDirectoryTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly byte[] Key = "who"u8.ToArray();
    private static readonly byte[] Value = "embedded"u8.ToArray();

    private readonly TemporaryCluster _temporary = new();
    private readonly InProcessNetwork _network = new();
    private readonly List<StoreNode> _silos = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await StopSilosAsync();
        await _temporary.DisposeAsync();
    }

    [Theory]
    [Testing.UnixData(true)]
    [InlineData(false)]
    public async Task The_data_of_silos_is_left_alone(bool areRunning)
    {
        string[] silos = ["silo-1", "silo-2", "silo-3"];
        await StartSilosAsync(silos);
        if (!areRunning) await StopSilosAsync();
        string[] locks = [.. silos.Select(silo => Path.Combine(FolderOf(silo), "lock"))];
        foreach (string file in locks) File.Delete(file);
        EmbeddedCluster cluster = await _temporary.StartAsync();
        Assert.Equal(["node-1", "node-2", "node-3"], (await cluster.GetStatusAsync()).Nodes.Select(node => node.Node.Value));
        await cluster.Client.PutAsync(Key, Value);
        await _temporary.StopAsync();

        // After this, the silos' folders outnumber the embedded store's folders in the directory.
        Directory.Delete(FolderOf("node-2"), recursive: true);
        cluster = await _temporary.StartAsync();
        Assert.Equal(Value, (await cluster.Client.GetAsync(Key))!.Value.ToArray());
        Assert.Equal("node-2", Assert.Single((await cluster.GetStatusAsync()).Nodes, node => !node.IsUp).Node.Value);
        Assert.DoesNotContain(locks, File.Exists);
    }

    [Fact]
    public async Task No_store_is_created_if_a_silo_already_uses_the_folder_of_one_of_its_nodes()
    {
        await StartSilosAsync("node-2", "silo-1");
        await StopSilosAsync();
        FormationException refusal = await Assert.ThrowsAsync<FormationException>(() => _temporary.StartAsync());
        Assert.Contains($"{FolderOf("node-2")} holds the data of another cluster", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(FolderOf("node-1")));
    }

    [Fact]
    public async Task The_folder_of_a_node_with_a_custom_name_counts_as_an_existing_store()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync(options => options with { Nodes = 1, Groups = 1 });
        await cluster.AddAsync(new NodeName("attic"));
        await _temporary.StopAsync();
        Directory.Delete(FolderOf("node-1"), recursive: true);
        FormationException refusal = await Assert.ThrowsAsync<FormationException>(() => _temporary.StartAsync());
        Assert.Contains("1 of its 2 nodes can be used", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(FolderOf("node-1")));
    }

    /// <summary>Forms a cluster as silos do, and lets it run.</summary>
    private async Task StartSilosAsync(params string[] names)
    {
        foreach (string name in names)
        {
            StoreNode silo = await StoreNode.StartAsync(new StoreNodeOptions
            {
                Name = new NodeName(name),
                Nodes = [.. names.Select(other => new NodeName(other))],
                LogSegmentBytes = 1 << 20,
                Time = TimeProvider.System,
                Scheduler = TaskScheduler.Default,
                Seed = (ulong)_silos.Count,
                Logger = NullLogger.Instance,
            }, context => NodeStorage.OpenOwnedAsync(new LocalDisk(FolderOf(name)), context), _network.For(new NodeName(name)));
            _silos.Add(silo);
            _network.Attach(silo);
        }
        using var deadline = new CancellationTokenSource(Deadline);
        Task formed = Task.WhenAll(_silos.Select(silo => silo.Formed));
        while (!formed.IsCompleted)
        {
            foreach (StoreNode silo in _silos) silo.Tick();
            await Task.Delay(TimeSpan.FromMilliseconds(10), deadline.Token);
        }
        await formed;
    }

    private async Task StopSilosAsync()
    {
        foreach (StoreNode silo in _silos) await silo.DisposeAsync();
        _silos.Clear();
    }

    private string FolderOf(string node) => Path.Combine(_temporary.Directory, node);
}
