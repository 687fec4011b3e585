using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests the health of nodes and recoveries through a gateway.</summary>
public sealed class RepairTests
{
    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task The_last_slot_continues_alone_and_its_silo_survives_the_return_of_the_lost_databases()
    {
        DateTimeOffset end = DateTimeOffset.UnixEpoch.AddYears(70);
        await using SlotTestCluster cluster = await SlotTestCluster.StartAsync(silos: 1,
            configure: silo => silo.Services.AddSingleton(new SiloProtection(() => end, () => "no TLS")));
        IKeyValueStore store = cluster.Silos.Store;
        IClusterAdministration administration = cluster.Silos.Administration;
        SiloNodes silo = cluster.Silos.NodesOf(cluster.Silos.SiloNames[0]);
        NodeHealth health = (await administration.GetStatusAsync()).Nodes[0].Health!;
        Assert.Equal((typeof(StoreNode).Assembly.GetName().Version!.ToString(3), end, "no TLS"),
            (health.Version, health.CertificateEnd, health.Notice));
        Assert.True(health is { DiskFreeBytes: null, SlowestFlush: not null, ClockOffset: not null }, $"{health}");

        NodeName[] lost = [.. SlotTestCluster.Slots.Take(2)];
        cluster.Databases[lost[0]].IsDown = true;
        await store.PutAsync("k", "kept");
        cluster.Databases[lost[1]].IsDown = true;
        await RaftTestCluster.WaitAsync("both are lost", () => lost.All(slot => !silo.Find(slot)!.Store!.CanRecover));
        using var deadline = new CancellationTokenSource(RaftTestCluster.Deadline);
        await RecoverAsync((await RecoverAsync(consent: null)).Recovery!.Consent);

        foreach (NodeName slot in lost) cluster.Databases[slot].IsDown = false;
        await RaftTestCluster.WaitAsync("the lost slots have stopped, and the silo is ready",
            () => lost.All(slot => silo.Find(slot)!.IsExpelledSlot) && silo.WhyNotReady is null);
        Assert.Null(silo.WhyNotLive);
        Assert.Equal("kept", await store.GetTextAsync("k"));

        Task<AdministrationAnswer> RecoverAsync(string? consent) => administration.CompleteAsync(
            new RecoverRequest(null, consent), TimeProvider.System, cancellationToken: deadline.Token);
    }

    [Theory]
    [InlineData(-500, -500)]
    [InlineData(30, 0)]
    [InlineData(540, 500)]
    public void A_delayed_answer_is_not_mistaken_for_a_clock_offset(int timeMilliseconds, int offsetMilliseconds)
    {
        DateTimeOffset asked = DateTimeOffset.UnixEpoch;
        Assert.Equal(TimeSpan.FromMilliseconds(offsetMilliseconds),
            StatusCollector.OffsetOf(asked.AddMilliseconds(timeMilliseconds), asked, asked.AddMilliseconds(40)));
    }
}
