using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the shell with a cluster of silos. All tests share one cluster, which is emptied before
/// each.</summary>
[Collection(nameof(SharedCluster))]
public sealed class OrleansShellTests(RaftTestCluster cluster) : ShellContract
{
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
