using System.Collections.Concurrent;
using Orleans.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the path that ARCHITECTURE.md draws, with every shortcut of the silos turned off.</summary>
public sealed class NoShortcutsTests : IAsyncLifetime
{
    private readonly ConcurrentDictionary<string, bool> _peersWithValue = [];
    private readonly RaftTestCluster _cluster;
    private volatile byte[] _value = [0];
    private int _routedGroups;

    public NoShortcutsTests() => _cluster = new()
    {
        Configure = raft => (raft.Groups, raft.TakesShortcuts, raft.Client) = (1, false, RaftTestCluster.Patient),
        ConfigureSilo = silo => silo.AddOutgoingGrainCallFilter(call =>
        {
            if (call.Request.GetInterfaceType() == typeof(IRaftPeerGrain) && call.MethodName == nameof(IRaftPeerGrain.Execute)
                && ((byte[])call.Request.GetArgument(1)!).AsSpan().IndexOf(_value) >= 0)
                _peersWithValue[call.TargetId.Key.ToString()!] = true;
            return call.Invoke();
        }),
        ConfigureClient = client => client.AddOutgoingGrainCallFilter(async call =>
        {
            await call.Invoke();
            if (call.Result is RoutesMessage routes) Volatile.Write(ref _routedGroups, routes.Groups.Length);
        }),
    };

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task The_router_and_peer_grains_serve_the_store_across_a_split_and_a_kill()
    {
        await RequireServedAsync(RaftTestCluster.Names, "a"u8.ToArray(), "g1");
        await _cluster.Administration.CompleteAsync(new SplitRequest("m"u8.ToArray()), TimeProvider.System);
        await RaftTestCluster.WaitAsync("the router grain tells the client of the split", () => Volatile.Read(ref _routedGroups) == 2);
        await RequireServedAsync(RaftTestCluster.Names, "z"u8.ToArray(), "g2");

        NodeName leader = await _cluster.LeaderOfFirstGroupAsync();
        Runtime.SiloAddress address = _cluster.AddressOf(leader);
        await _cluster.KillAsync(leader);
        await _cluster.DeclareDeadAsync(address);
        NodeName[] others = [.. RaftTestCluster.Names.Except([leader])];
        await RequireServedAsync(others, "a"u8.ToArray(), "g1");
        await RequireServedAsync(others, "z"u8.ToArray(), "g2");
    }

    /// <summary>Writes through each silo, the leader's too, and through the client.</summary>
    private async Task RequireServedAsync(IEnumerable<NodeName> silos, byte[] key, string group)
    {
        foreach (IGrainFactory grains in silos.Select(_cluster.GrainsOf).Append(_cluster.Client))
        {
            _value = Guid.NewGuid().ToByteArray();
            _peersWithValue.Clear();
            await grains.GetGrain<IKvGrain>(0).Put(key, _value);
            Assert.Contains(_peersWithValue.Keys, peer => peer.StartsWith($"{group}/", StringComparison.Ordinal));
            Assert.Equal(_value, (await _cluster.Store.GetAsync(key))?.ToArray());
        }
    }
}
