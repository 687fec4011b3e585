using System.Security.Cryptography;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests nodes whose data is lost or cannot be used. The other nodes serve, report the problem, and can
/// replace such a node.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class LostNodeTests : IAsyncLifetime
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(3);
    private static readonly NodeName Lost = new("node-2");
    private static readonly byte[] Key = "a"u8.ToArray();
    private static readonly byte[] Value = "1"u8.ToArray();

    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Theory]
    [InlineData("deleted", "there is no data in")]
    [InlineData("an empty disk", "there is no data in")]
    [InlineData("damaged", "is damaged at offset")]
    [InlineData("of another cluster", "holds the data of another cluster")]
    public async Task A_node_that_lost_its_data_is_named_and_replaced_while_the_others_serve(string what, string cause)
    {
        await MakeStoreAsync();
        await LoseAsync(what);
        EmbeddedCluster cluster = await _temporary.StartAsync();
        Assert.Equal(Value, (await cluster.Client.GetAsync(Key))!.Value.ToArray());
        string problem = (await cluster.GetStatusAsync()).Nodes.Single(node => node.Node == Lost).Problem!;
        Assert.StartsWith($"{Lost} does not run: ", problem, StringComparison.Ordinal);
        Assert.Contains(cause, problem, StringComparison.Ordinal);
        Assert.Contains(FolderOf(Lost), problem, StringComparison.Ordinal);
        AdministrationAnswer nodes = await cluster.AdministerAsync(new ListNodesRequest());
        Assert.Equal(problem, nodes.Nodes.Single(node => node.Name == Lost).Problem);
        foreach (Func<Task> tooEarly in new[] { () => cluster.StartAsync(Lost), () => cluster.AddAsync(Lost) })
            Assert.Contains(cause, (await Assert.ThrowsAsync<AdministrationRefusedException>(tooEarly)).Message);

        // Now do exactly what the message says.
        Assert.Contains($"'node replace {Lost}', then ", problem, StringComparison.Ordinal);
        using var deadline = new CancellationTokenSource(Deadline);
        await cluster.CompleteAsync(new ReplaceNodeRequest(Lost), TimeProvider.System, cancellationToken: deadline.Token);
        if (problem.Contains("move away what is in", StringComparison.Ordinal))
            Directory.Move(FolderOf(Lost), Path.Combine(_temporary.Directory, "away"));
        await Wait.UntilAsync(
            () => !new[] { "node-1", "node-3" }.Any(node => cluster.Find(new(node))!.Directory.Contains(Lost)));
        await cluster.AddAsync(Lost, deadline.Token);
        await RequireWholeAsync(cluster, deadline.Token);
        Assert.All((await cluster.GetStatusAsync()).Nodes, node => Assert.Null(node.Problem));
    }

    [Fact]
    public async Task A_node_whose_disk_fails_is_named_and_starts_once_the_disk_works()
    {
        await MakeStoreAsync();
        bool isRefused = true;
        EmbeddedCluster cluster = await _temporary.StartAsync(options => options with
        {
            OpenStorage = (node, context) => node == Lost && isRefused
                ? throw new DiskException(DiskFailure.PermissionDenied, "log", "Cannot open log: permission denied.")
                : NodeStorage.OpenOwnedAsync(new LocalDisk(FolderOf(node)), context),
        });
        Assert.Contains("permission denied. After you fix that, run 'start node-2'",
            (await cluster.GetStatusAsync()).Nodes.Single(node => !node.IsUp).Problem, StringComparison.Ordinal);
        isRefused = false;
        await cluster.StartAsync(Lost);
        Assert.All((await cluster.GetStatusAsync()).Nodes, node => Assert.Equal((true, null), (node.IsUp, node.Problem)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Without_a_majority_of_nodes_a_start_is_refused_and_changes_nothing(bool isThirdDamaged)
    {
        await MakeStoreAsync();
        Directory.Delete(FolderOf(new("node-1")), recursive: true);
        Directory.Delete(FolderOf(new("node-3")), recursive: true);
        if (isThirdDamaged) await LoseAsync("damaged");
        string[] before = Content();
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _temporary.StartAsync());
        Assert.IsType(isThirdDamaged ? typeof(CorruptionException) : typeof(FormationException), refusal);
        Assert.Contains(isThirdDamaged ? "none was made there" : "1 of its 3 nodes can be used, but it needs 2",
            refusal.Message, StringComparison.Ordinal);
        Assert.Equal(before, Content());
    }

    [Fact]
    public async Task A_store_of_one_node_grows_to_the_requested_number_and_starts_with_all_its_nodes()
    {
        await _temporary.StartAsync(options => options with { Nodes = 1, Groups = 1 });
        EmbeddedCluster cluster = await _temporary.StartAsync();
        Assert.Single((await cluster.GetStatusAsync()).Nodes);
        cluster = await _temporary.StartAsync(options => options with { Nodes = 3 });
        using var deadline = new CancellationTokenSource(Deadline);
        await RequireWholeAsync(cluster, deadline.Token);
        foreach (int? asked in new int?[] { null, 1 })
        {
            cluster = await _temporary.StartAsync(options => options with { AskedNodes = asked });
            Assert.Equal([true, true, true], (await cluster.GetStatusAsync()).Nodes.Select(node => node.IsUp));
        }
    }

    /// <summary>Makes a store of three nodes with one key, and stops it.</summary>
    private async Task MakeStoreAsync()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync(options => options with { Groups = 1 });
        await cluster.Client.PutAsync(Key, Value);
        await _temporary.StopAsync();
    }

    private async Task LoseAsync(string what)
    {
        string folder = FolderOf(Lost);
        if (what == "damaged")
        {
            await using FileStream log = File.OpenWrite(Path.Combine(folder, "log", "00000001.log"));
            log.Write("damage"u8);
            return;
        }
        Directory.Delete(folder, recursive: true);
        if (what == "an empty disk") Directory.CreateDirectory(Path.Combine(folder, "lost+found"));
        if (what != "of another cluster") return;
        await using var other = new TemporaryCluster();
        await other.StartAsync(options => options with { Groups = 1 });
        await other.StopAsync();
        Directory.Move(Path.Combine(other.Directory, Lost.Value), folder);
    }

    /// <summary>Waits until three nodes run and each group has a voter on each of them.</summary>
    private static async Task RequireWholeAsync(EmbeddedCluster cluster, CancellationToken deadline)
    {
        await Wait.UntilAsync(async () => (await cluster.AdministerAsync(new ListGroupsRequest(), deadline)).Groups
            .All(group => group.Descriptor.Replicas.Count(r => r.Role == ReplicaRole.Voter) == 3));
        Assert.Equal([true, true, true], (await cluster.GetStatusAsync(deadline)).Nodes.Select(node => node.IsUp));
    }

    private string FolderOf(NodeName node) => Path.Combine(_temporary.Directory, node.Value);

    private string[] Content() => [.. Directory.GetFileSystemEntries(_temporary.Directory, "*", SearchOption.AllDirectories)
        .Order().Select(path => File.Exists(path) ? $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}" : path)];
}
