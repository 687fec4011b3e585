using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Backup, restore and check through the gateways of silos.</summary>
[Collection(nameof(SharedCluster))]
public sealed class SiloBackupTests(RaftTestCluster cluster) : ShellTests
{
    [Fact]
    public async Task A_backup_brings_rows_back_with_their_versions_and_the_replicas_are_equal()
    {
        await LinesAsync("batch put A 1 put z 2\nput z 3 --cf lock");
        const string Rows = "stat A\nget z\nget z --cf lock";
        string[] before = await LinesAsync(Rows);
        Assert.StartsWith("backed up 3 rows", (await LinesAsync($"backup '{PathOf("all")}'"))[0]);
        await ExpectErrorAsync("Refused", $"restore '{PathOf("all")}'");

        await cluster.Store.EmptyAsync();
        Assert.StartsWith("restored 3 rows", (await LinesAsync($"restore '{PathOf("all")}'"))[0]);
        Assert.Equal(before, await LinesAsync(Rows));
        // On a busy machine a node may count as absent for a while.
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        string output;
        do (output, _) = await RunAsync("check");
        while (output.Contains("ERR Unavailable", StringComparison.Ordinal) && !deadline.IsCancellationRequested);
        Assert.Matches(@"\A(g\d+ equal index=\d+( \S+=[0-9a-f]{8}){3,}\n){2,}OK\n", output);
    }

    protected override async Task<ShellHost> StartHostAsync()
    {
        await cluster.Store.EmptyAsync();
        return new ShellHost(cluster.Store, cluster.Administration, Faults: null, Nodes: null);
    }

    protected override Task StopHostAsync() => Task.CompletedTask;
}
