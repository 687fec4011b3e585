using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tests replicas that take longer to open than Orleans' activation timeout. This happens with large replicas.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class ReplicaOpeningTests : IAsyncLifetime
{
    private static readonly GroupId Group = new(1);
    private static readonly NodeName Silo = RaftTestCluster.Names[2];
    private static readonly TimeSpan ActivationTimeout = TimeSpan.FromSeconds(6);

    private readonly RaftTestCluster _cluster;
    private volatile Task _snapshotGate = Task.CompletedTask;

    public ReplicaOpeningTests() => _cluster = new RaftTestCluster
    {
        Configure = raft =>
        {
            raft.Replica = new ReplicaOptions { SnapshotLogBytes = 1024 };
            raft.OpenStorage = (name, context) => NodeStorage.OpenOwnedAsync(
                new HoldingDisk(_cluster!.OpenDisk(name)) { SnapshotGate = _snapshotGate }, context);
        },
        ConfigureSilo = silo => silo.Services.Configure<GrainCollectionOptions>(
            options => options.ActivationTimeout = ActivationTimeout),
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_silo_serves_however_long_its_replicas_take_to_open()
    {
        await FillAsync();
        await _cluster.KillAsync(Silo);
        var gate = new TaskCompletionSource();
        _snapshotGate = gate.Task;
        Task starting = _cluster.StartAsync(Silo);
        await RaftTestCluster.WaitAsync("the silo opens the replica", async () =>
        {
            if (starting.IsFaulted) await starting;
            return await RoleAsync() == "opening";
        });
        long start = Stopwatch.GetTimestamp();
        await RaftTestCluster.WaitAsync("Orleans would have cancelled an activation that takes so long",
            () => Stopwatch.GetElapsedTime(start) > 2 * ActivationTimeout);

        IRaftPeerGrain peer = _cluster.GrainsOf(Silo).GetGrain<IRaftPeerGrain>($"{Group}/{Silo}");
        GroupReplyMessage reply = await peer.Execute((byte)RequestKind.StaleRead, []);
        Assert.Equal((GroupReplyStatus.Unavailable, $"{Silo} is still opening its replica of {Group}"),
            ((GroupReplyStatus)reply.Status, reply.Reason));
        SiloNodes nodes = _cluster.NodesOf(Silo);
        Assert.StartsWith($"{Silo} is still opening its replicas of ", nodes.WhyNotReady, StringComparison.Ordinal);
        Assert.Null(nodes.WhyNotLive);
        await _cluster.Store.PutAsync("!k"u8.ToArray(), "the others serve"u8.ToArray());
        Assert.False(starting.IsCompleted);

        gate.SetResult();
        await starting;
        PeerInfo info = await peer.Start();
        Assert.Equal((1, "follower"), (info.Activations, info.Role));
        Assert.Null(nodes.WhyNotReady);
    }

    /// <summary>Writes until the silo has a snapshot of the group.</summary>
    private async Task FillAsync()
    {
        StoreNode store = _cluster.NodeOf(Silo).Store!;
        for (int i = 0; store.Storage.FindReplica(Group).Snapshot is null; i++)
            await _cluster.Store.PutAsync("!k"u8.ToArray(), new byte[256]);
    }

    private async Task<string?> RoleAsync() => (await _cluster.Administration.GetStatusAsync()).Replicas
        .Where(replica => replica.Group == Group && replica.Node == Silo).Select(replica => replica.Role).SingleOrDefault();
}
