using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests <c>recover</c> and the health of nodes through the shell, on real folders.</summary>
public sealed class RepairTests : IAsyncLifetime
{
    private static readonly string[] Lost = ["node-1", "node-2"];

    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Fact]
    public async Task A_store_recovers_from_its_last_surviving_node_and_refuses_the_lost_nodes()
    {
        await StartAsync();
        await RunAsync("kill node-2\nput a old\nput b kept");
        await _temporary.StopAsync();
        foreach (string node in Lost) Directory.Move(FolderOf(node), FolderOf($".{node}"));
        Assert.Contains("--without-majority",
            (await Assert.ThrowsAsync<FormationException>(() => StartAsync())).Message);

        await StartAsync(withoutMajority: true);
        Assert.EndsWith("Nothing was changed. To do this, run: recover g1 --accept-loss\n",
            await RunAsync("recover g1"));
        Assert.EndsWith("run: recover g1 --accept-loss --give-up a b\n", await RunAsync("recover g1 --give-up a b"));
        // A row that is not damaged stays, even if it is given up.
        Assert.Matches(@"(?s)g1 goes on from node-3, which has 2 keys.*\nOK\nOK\n$",
            await RunAsync("recover all --accept-loss --give-up b\nput a new"));
        await _temporary.StopAsync();

        foreach (string node in Lost) Directory.Move(FolderOf($".{node}"), FolderOf(node));
        await StartAsync();
        // The controller or the remaining node refuses node-1, whichever learns of its removal first.
        Assert.Matches("^new\nERR Refused: .*node-1 was (removed|expelled)",
            await RunAsync("get a\nstart node-1", exitCode: 1));
        foreach (string node in Lost) Directory.Delete(FolderOf(node), recursive: true);
        await RunAsync("node add node-1\nnode add node-2");
        await Wait.UntilAsync(async () => (await _temporary.Cluster.AdministerAsync(new ListGroupsRequest()))
            .Groups[0].Descriptor.Replicas.Count(replica => replica.Role == ReplicaRole.Voter) >= 3);
        Assert.Equal("OK\nnew\nkept\n", await RunAsync("kill node-3\nget a\nget b"));
        // The controller may still report the repair, for example that of the meta group.
        string health = await RunAsync("status --health");
        Assert.True(Regex.IsMatch(health, @"^(health node-[12] version=\d\S+ disk_free_bytes=\d+ disk_reserve_bytes=\d+ " +
            @"slowest_flush_ms=\d+\.\d clock_offset_ms=0 certificate_end=" +
            @"( memory_limit_bytes=\d+ memory_room_bytes=\d+)? engine_disk_bytes=\d+ cache_bytes=\d+ " +
            @"cache_hits=\d+ cache_misses=\d+ slows_writes=no\n){2}(work node-[12] what=repair .*\n)?$"), health);
    }

    private string FolderOf(string node) => Path.Combine(_temporary.Directory, node);

    private Task<EmbeddedCluster> StartAsync(bool withoutMajority = false) => _temporary.StartAsync(given => given with
    {
        Groups = 1,
        StartsWithoutMajority = withoutMajority,
        Controller = new ControllerOptions
        {
            ReportInterval = TimeSpan.FromMilliseconds(100),
            DecisionInterval = TimeSpan.FromMilliseconds(100),
        },
    });

    private async Task<string> RunAsync(string lines, int exitCode = 0)
    {
        EmbeddedCluster cluster = _temporary.Cluster;
        using var output = new MemoryStream();
        int code = await new ShellSession(cluster.Client, cluster, cluster, cluster, new ShellOptions())
            .RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(lines)), output);
        string printed = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(code == exitCode, printed);
        return printed;
    }
}
