using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the shell with a cluster of silos. All tests share one cluster, which is emptied before
/// each.</summary>
[Collection(nameof(SharedCluster))]
public sealed class OrleansShellTests(RaftTestCluster cluster) : ShellContract
{
    [Fact]
    public async Task An_increment_gives_its_time_to_live_only_to_a_new_key()
    {
        await ExpectAsync(["incr k --ttl 100000", "put kb 4", "incr kb 2 --ttl 100000"], "1", "OK", "6");
        Assert.Contains("expires_in", Assert.Single(await LinesAsync("stat k")), StringComparison.Ordinal);
        Assert.DoesNotContain("expires_in", Assert.Single(await LinesAsync("stat kb")), StringComparison.Ordinal);
    }

    [Fact]
    public Task An_increment_with_bounds_prints_the_present_value_if_it_would_pass_one() => ExpectAsync(
        ["incr n 2 --max 2", "incr n --max 2", "incr n -3 --min -1 --json", "incr n -1 --min -1 --json"],
        "2", "MISMATCH 2", """{"value":-1,"ok":true,"expiresInSeconds":null}""",
        """{"value":-1,"ok":false,"expiresInSeconds":null}""");

    [Fact]
    public async Task Counters_times_to_live_and_ranges_work_in_the_shell()
    {
        await ExpectAsync(["incr n", "incr n -3", "renew m --forever", "renew n --ttl 1h", "put n 5 --keep-ttl", "incr n 2 --json"],
            "1", "-2", "(nil)", "OK", "OK", """{"value":7}""");
        Assert.Contains("expires_in=", Assert.Single(await LinesAsync("stat n")), StringComparison.Ordinal);
        string stamp = (await LinesAsync("scan --prefix n --stamp"))[0]["stamp ".Length..];
        await ExpectAsync([$"txn if-unchanged {stamp} incr n 1", $"txn if-unchanged {stamp} incr n 1", "get n"], "OK", "8", "MISMATCH n", "8");
    }

    [Fact]
    public async Task Append_and_cas_keep_the_time_to_live_if_they_are_asked_to()
    {
        await ExpectAsync(
            ["put k a --ttl 1h", "append k b --keep-ttl", "cas k a c --keep-ttl", "cas k ab c --keep-ttl", "get k"],
            "OK", "OK", "MISMATCH ab", "OK", "c");
        Assert.Contains("expires_in=", Assert.Single(await LinesAsync("stat k")), StringComparison.Ordinal);
    }


    protected override async Task<ShellHost> StartHostAsync()
    {
        await cluster.Store.EmptyAsync();
        return new ShellHost(cluster.Store, cluster.Administration, Faults: null, Nodes: null);
    }

    protected override Task StopHostAsync() => Task.CompletedTask;
}

/// <summary>Tests the shell's commands for the controller. Each test undoes its changes.</summary>
[Collection(nameof(SharedCluster))]
public sealed class OrleansControllerTests(RaftTestCluster cluster) : ShellControllerContract
{
    protected override async Task<ShellHost> StartHostAsync()
    {
        await cluster.Store.EmptyAsync();
        return new ShellHost(cluster.Store, cluster.Administration, Faults: null, Nodes: null);
    }

    protected override Task StopHostAsync() => Task.CompletedTask;
}

/// <summary>Tests the shell's commands that split groups, on a cluster of their own.</summary>
public sealed class OrleansSplitTests : ShellSplitContract
{
    private readonly RaftTestCluster _cluster = new();

    protected override async Task<ShellHost> StartHostAsync()
    {
        await _cluster.InitializeAsync();
        return new ShellHost(_cluster.Store, _cluster.Administration, Faults: null, Nodes: null);
    }

    protected override Task StopHostAsync() => _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands that merge groups, on a cluster of their own.</summary>
public sealed class OrleansMergeTests : ShellMergeContract
{
    private readonly RaftTestCluster _cluster = new();

    protected override async Task<ShellHost> StartHostAsync()
    {
        await _cluster.InitializeAsync();
        return new ShellHost(_cluster.Store, _cluster.Administration, Faults: null, Nodes: null);
    }

    protected override Task StopHostAsync() => _cluster.DisposeAsync();
}

/// <summary>Test classes that can share a cluster because none of them breaks it.</summary>
[CollectionDefinition(nameof(SharedCluster))]
public sealed class SharedCluster : ICollectionFixture<RaftTestCluster>;
