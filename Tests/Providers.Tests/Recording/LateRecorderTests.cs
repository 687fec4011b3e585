using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

/// <summary>One silo that gets a history and a feed with a later deployment.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class LateRecorderTests : IAsyncLifetime
{
    private readonly MovingCluster _silo = new();

    private IGrainStates States => _silo.Silo.GetRequiredService<IGrainStates>();

    private StateRows Rows => _silo.Silo.GetRequiredService<SiloStates>().Rows;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silo.DisposeAsync();

    [Fact]
    public async Task A_new_feed_sends_all_states_while_grains_write_and_a_new_history_has_the_earlier_value()
    {
        string[] keys = [.. Enumerable.Range(0, 300).Select(_ => ProviderCluster.NewName())];
        await _silo.DeployAsync(_ => { });
        await Task.WhenAll(keys.Select(key => Grain(key).WriteAsync("old")));
        DateTimeOffset early = DateTimeOffset.UtcNow;
        await _silo.DeployAsync(silo => RecordingCluster.AddStreams(silo)
            .AddStateHistory<Purchase>(TimeSpan.FromDays(1)).AddStateFeed<Purchase>(RecordingCluster.Streams, sendExisting: true));
        int rounds = 0;
        await Wait.UntilAsync(async () =>
        {
            await Task.WhenAll(keys[..20].Select(key => Grain(key).WriteAsync($"{rounds}")));
            rounds++;
            return (await Rows.Catalog.ReadAsync(default)).Recorders.SelectMany(one => one.Kinds).All(kind => kind.SentThrough is null);
        });
        foreach ((int i, GrainId grain) in keys.Select(key => Grain(key).GetGrainId()).Index())
        {
            string last = i < 20 ? $"{rounds - 1}" : "old";
            await Wait.UntilAsync(() => Task.FromResult(PurchaseFeedGrain.Log.Of(grain).LastOrDefault()?.State!.Text == last));
            StateChanged<Purchase>[] changes = PurchaseFeedGrain.Log.Of(grain);
            Assert.Equal(changes.OrderBy(change => change.Version), changes);
            Assert.Equal(i < 20 ? rounds : 0, changes.Count(change => change.Kind != StateChangeKind.Existing));
        }

        GrainId first = Grain(keys[0]).GetGrainId();
        List<StateVersion<Purchase>> versions = await States.ListVersionsAsync<Purchase>(first, "order").ToListAsync();
        Assert.Equal((rounds + 1, "old", null), (versions.Count, versions[^1].State!.Text, versions[^1].WrittenAt));
        Assert.Equal(versions[^1], await States.ReadAsOfAsync<Purchase>(first, "order", versions[^2].WrittenAt!.Value.AddTicks(-1)));
        await Assert.ThrowsAsync<InvalidOperationException>(() => States.ReadAsOfAsync<Purchase>(first, "order", early));
    }

    [Fact]
    public async Task A_silo_that_lacks_the_feed_and_its_stream_provider_loses_no_event()
    {
        string key = ProviderCluster.NewName();
        await _silo.DeployAsync(silo => RecordingCluster.AddStreams(silo).AddStateFeed<Purchase>(RecordingCluster.Streams));
        await Grain(key).WriteAsync("a");
        await _silo.DeployAsync(_ => { });
        await Grain(key).WriteAsync("b");
        await Grain(key).WriteAsync(null);
        await _silo.DeployAsync(silo => RecordingCluster.AddStreams(silo));
        Assert.Equal(["a", "b", null], (await PurchaseFeedGrain.Log.WaitAsync(Grain(key), 3)).Select(change => change.State?.Text));
    }

    [Fact]
    public async Task A_build_that_only_renames_a_unique_index_does_not_start()
    {
        await DeployAsync("text");
        await Grain("a").WriteAsync("a");

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => DeployAsync("lower"));

        Assert.Contains("kv state drop text", refusal.Message);

        Task DeployAsync(string index) =>
            _silo.DeployAsync(silo => silo.AddStateIndex<Purchase>(index, order => order.Text, unique: true));
    }

    [Fact]
    public async Task A_feed_without_its_stream_provider_stops_the_start() => Assert.Contains("AddOrleansRaftStreams(\"missing\")",
        (await Assert.ThrowsAnyAsync<Exception>(() => _silo.DeployAsync(silo => silo.AddStateFeed<Purchase>("missing")))).Message);

    [Fact]
    public async Task States_that_move_from_another_provider_cannot_be_written_together()
    {
        await _silo.DeployAsync(silo => silo.AddMemoryGrainStorageAsDefault().MoveIntoOrleansRaft());
        await Grain("a").DoAsync(async own =>
        {
            Assert.Contains("Finish the migration", (await Assert.ThrowsAsync<InvalidOperationException>(() => own.WriteBothAsync("a"))).Message);
            Assert.Equal((null, null, ""), await own.ReadStoredAsync());
        });
    }

    private IPurchaseGrain Grain(string key) => _silo.Grains.GetGrain<IPurchaseGrain>(key);
}
