using System.Diagnostics;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests silos and activations that stop and restart.</summary>
[Collection(nameof(SharedFailingCluster))]
public sealed class FailureTests(SharedFailingCluster shared, ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>A key in each of the four groups.</summary>
    private static readonly string[] Keys = ["!a", "Aa", "Ya", "za"];

    private RaftTestCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await shared.TakeAsync();

    public Task DisposeAsync() => Task.CompletedTask;

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task When_a_silo_dies_all_groups_keep_serving_and_no_other_replica_is_reactivated(int index)
    {
        NodeName victim = RaftTestCluster.Names[index];
        NodeName[] others = [.. RaftTestCluster.Names.Where(n => n != victim)];
        await PutAllAsync("before");
        ulong[][] incarnations = [.. others.Select(_cluster.IncarnationsOf)];
        Dictionary<GroupId, int>[] activations = [.. others.Select(ActivationsOf)];

        await _cluster.KillAsync(victim);
        long killed = Stopwatch.GetTimestamp();
        await PutAllAsync("while down");
        output.WriteLine("time until all groups took writes again: "
            + $"{Stopwatch.GetElapsedTime(killed).TotalMilliseconds:F0} ms");
        // Meanwhile Orleans notices the death. It would deactivate all grains that were registered in the dead silo's
        // part of a grain directory.
        TimeSpan noticed = await RaftTestCluster.WaitAsync($"the status shows {victim} as down",
            async () => (await _cluster.Administration.GetStatusAsync()).Nodes.Any(n => n.Node == victim && !n.IsUp));
        output.WriteLine($"time until the status showed the silo as down: {noticed.TotalMilliseconds:F0} ms");
        Assert.Equal(incarnations, others.Select(_cluster.IncarnationsOf));

        await _cluster.StartAsync(victim);
        await PutAllAsync("after");
        TimeSpan caughtUp =
            await RaftTestCluster.WaitAsync("the silo that came back has all writes", () => AllAppliedAsync(victim));
        output.WriteLine($"time until the silo that came back had all writes: {caughtUp.TotalMilliseconds:F0} ms");
        foreach (string key in Keys) Assert.Equal("after", await GetAsync(key));
        Assert.Equal(incarnations, others.Select(_cluster.IncarnationsOf));
        Assert.Equal(activations, others.Select(ActivationsOf));
    }

    [Fact]
    public async Task No_acknowledged_write_is_lost_when_all_silos_die_at_once()
    {
        const int Writes = 200;
        await Task.WhenAll(Enumerable.Range(0, Writes)
            .Select(i => PutAsync($"{(char)(0x21 + i % 94)}{i}", $"value {i}")));
        await Task.WhenAll(RaftTestCluster.Names.Select(_cluster.KillAsync));
        await _cluster.StartKilledAsync();
        TimeSpan back = await RaftTestCluster.WaitAsync("the client reaches the cluster again", async () =>
        {
            try
            {
                await GetAsync("!0");
                return true;
            }
            catch (UnavailableException)
            {
                return false;
            }
        });
        output.WriteLine($"time until the client reached the cluster again: {back.TotalMilliseconds:F0} ms");
        for (int i = 0; i < Writes; i++) Assert.Equal($"value {i}", await GetAsync($"{(char)(0x21 + i % 94)}{i}"));
    }

    [Fact]
    public async Task A_second_activation_fences_the_first_which_then_stops()
    {
        await PutAllAsync("before");
        var group = new GroupId(1);
        NodeName silo = await _cluster.LeaderOfFirstGroupAsync();
        StoreNode store = _cluster.NodeOf(silo).Store!;
        Replica first = store.Find(group)!;
        Dictionary<GroupId, int> activations = ActivationsOf(silo);

        // Simulate a second activation, which begins by opening the replica.
        Replica second = await store.OpenReplicaAsync(group, TaskScheduler.Default);
        Assert.True(second.Incarnation > first.Incarnation);
        TimeSpan fenced = await RaftTestCluster.WaitAsync("the first activation's replica has stopped", () =>
            first.StopReason is not null);
        output.WriteLine($"time until the first activation stopped: {fenced.TotalMilliseconds:F0} ms");
        await PutAllAsync("with two");

        // The second activation ends as every activation does. The silo then starts a third.
        second.Stop("its grain was deactivated");
        TimeSpan renewed = await RaftTestCluster.WaitAsync("the silo activated the replica again",
            () => store.Find(group) is { StopReason: null } third && third.Incarnation > second.Incarnation);
        output.WriteLine($"time until the silo activated the replica again: {renewed.TotalMilliseconds:F0} ms");
        await PutAllAsync("after");
        await RaftTestCluster.WaitAsync("the new activation has all writes", () => AllAppliedAsync(silo));
        activations[group]++;
        Assert.Equal(activations, ActivationsOf(silo));
    }

    /// <summary>How often a silo has activated its replica of each group.</summary>
    private Dictionary<GroupId, int> ActivationsOf(NodeName silo) =>
        _cluster.NodeOf(silo).View().Peers.ToDictionary(peer => new GroupId(peer.Group), peer => peer.Activations);

    private async Task<bool> AllAppliedAsync(NodeName silo)
    {
        ClusterStatus status = await _cluster.Administration.GetStatusAsync();
        ReplicaStatus[] own = [.. status.Replicas.Where(r => r.Node == silo)];
        return own.Length == status.Groups.Count
            && own.All(r => r.Applied >= status.Groups.First(g => g.Group == r.Group).Commit);
    }

    private Task PutAllAsync(string value) => Task.WhenAll(Keys.Select(key => PutAsync(key, value)));

    private Task PutAsync(string key, string value) =>
        _cluster.Store.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    private async Task<string?> GetAsync(string key) =>
        await _cluster.Store.GetAsync(Encoding.UTF8.GetBytes(key)) is { } value
            ? Encoding.UTF8.GetString(value.Span)
            : null;
}
