using System.Text;
using System.Text.Json.Nodes;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Asks a cluster with real files what an operator would ask.</summary>
public sealed class OperatorTests : IAsyncLifetime
{
    private readonly TemporaryCluster _temporary = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Theory]
    [InlineData(StoreEngine.Disk)]
    [InlineData(StoreEngine.Memory)]
    public async Task The_parts_of_du_add_up_to_each_directory(StoreEngine engine)
    {
        EmbeddedCluster cluster = await _temporary.StartAsync(options => options with { Engine = engine });
        await Task.WhenAll(Enumerable.Range(0, 100).Select(
            number => cluster.Client.PutAsync($"photos/{number % 2}/{number:00}", new string('x', 1013))));
        await cluster.Client.PutAsync("flat", "1");

        // The log prepares its next file in the background.
        await Wait.UntilAsync(async () => JsonNode.Parse(await RunAsync("du --json"))!["nodes"]!.AsArray()
            .Count(node => SumOf(node!["parts"]!) == SizeOf($"{node["node"]}")) == 3);
        Assert.Matches(
            @"(?s)100\.0 KiB +100  photos/\n.*PART +DATA +node-1 +node-2 +node-3\nkeys +100\.0 KiB .*\ntotal ",
            await RunAsync("du"));
        Assert.Equal("""
                 SIZE  KEYS  PREFIX
             50.0 KiB    50  photos/0/
             50.0 KiB    50  (smaller prefixes)
            100.0 KiB   100  (total)

            """, await RunAsync("du photos/ --limit 1"));

        static long SumOf(JsonNode parts) => parts.AsArray().Sum(part => (long)part!["bytes"]!);

        long SizeOf(string node) => new DirectoryInfo(Path.Combine(_temporary.Directory, node))
            .EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
    }

    [Fact]
    public async Task Top_names_the_key_that_callers_fight_over()
    {
        const string Key = "events/a-concert-whose-name-is-longer-than-a-cell/tickets";
        EmbeddedCluster cluster = await _temporary.StartAsync();
        await cluster.Client.PutAsync(Key, "200");
        string view = "";
        await Wait.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 50).Select(
                _ => cluster.Client.Transaction().RequireVersion(Key, 0).Put(Key, "0").CommitAsync()));
            return (view = await RunAsync("top")).Contains(Key, StringComparison.Ordinal);
        });
        Assert.Matches($@"\n\nCONFLICTS/S  WRITES/S  READS/S  KEY\n +[1-9][\d,]* +[\d,]+ +0  {Key}\n", view);
        Assert.Equal(Key, $"{JsonNode.Parse(await RunAsync("top --json"))!["hotKeys"]![0]!["key"]}");
    }

    [Fact]
    public async Task After_all_nodes_are_killed_the_groups_stay_listed_and_the_nodes_start_one_by_one()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync();
        await RunAsync("put k v\ngroups add 4");
        NodeName[] nodes = [.. (await cluster.GetStatusAsync()).Nodes.Select(node => node.Node)];
        foreach (NodeName node in nodes) await cluster.KillAsync(node);
        Assert.Equal(8, (await cluster.GetStatusAsync()).Groups.Count);

        // The first node waits for another, and can be killed again meanwhile.
        await cluster.StartAsync(nodes[0]);
        await cluster.KillAsync(nodes[0]);
        await cluster.StartAsync(nodes[2]);
        await cluster.StartAsync(nodes[0]);
        Assert.Equal("v\n", await RunAsync("get k"));
    }

    private async Task<string> RunAsync(string lines)
    {
        EmbeddedCluster cluster = _temporary.Cluster;
        using var output = new MemoryStream();
        int code = await new ShellSession(cluster.Client, cluster, cluster, cluster, new ShellOptions())
            .RunAsync(new MemoryStream(Encoding.UTF8.GetBytes(lines)), output);
        string printed = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(code == 0, printed);
        return printed;
    }
}
