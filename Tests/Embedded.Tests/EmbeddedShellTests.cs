using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>Tests the shell with the embedded host and real files.</summary>
public sealed class EmbeddedShellTests(SharedEmbeddedCluster shared)
    : ShellFaultContract, IClassFixture<SharedEmbeddedCluster>
{
    protected override Task<ShellHost> StartHostAsync() => shared.TakeAsync();

    protected override Task StopHostAsync() => Task.CompletedTask;
}

/// <summary>Tests the shell's commands while no node answers.</summary>
public sealed class EmbeddedDeadlineTests : ShellDeadlineContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() =>
        _cluster.StartHostAsync(new KvClientOptions { Timeout = TimeSpan.FromSeconds(1) });

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands for the controller.</summary>
public sealed class EmbeddedControllerTests : ShellControllerContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands that split groups.</summary>
public sealed class EmbeddedSplitTests : ShellSplitContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}

/// <summary>Tests the shell's commands that merge groups.</summary>
public sealed class EmbeddedMergeTests : ShellMergeContract
{
    private readonly TemporaryCluster _cluster = new();

    protected override Task<ShellHost> StartHostAsync() => _cluster.StartHostAsync();

    protected override async Task StopHostAsync() => await _cluster.DisposeAsync();
}
