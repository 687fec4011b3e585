using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Providers.Tests;

[Trait(Tier.Name, Tier.All)]
public sealed class UniqueRolloutTests : IAsyncLifetime
{
    private readonly MovingCluster _silo = new();

    private SiloStates States => _silo.Silo.GetRequiredService<SiloStates>();

    public Task InitializeAsync() => DeployAsync("email", "lower");

    public async Task DisposeAsync() => await _silo.DisposeAsync();

    [Theory]
    [InlineData("lower", "email")]
    [InlineData("email", "lower")]
    public async Task A_new_build_that_lacks_the_newest_unique_index_does_not_start(string kept, string newest)
    {
        Assert.Equal("OK", await _silo.RunAsync($"state drop {newest}"));
        await DeployAsync("email", "lower");

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => DeployAsync(kept));

        Assert.Contains($"kv state drop {newest}", refusal.Message);
    }

    [Fact]
    public async Task A_build_that_may_have_run_before_the_first_record_starts()
    {
        var builds = KeyRange.Prefix($"{ProviderKeys.Root}indexes/{States.Rows.Service}/builds/");
        IKeyValueStore store = States.Rows.Store;
        await foreach (KeyValueEntry row in store.ScanAsync(builds)) await store.DeleteAsync(row.Key);
        await DeployAsync("email", "lower");

        await DeployAsync("lower");

        var jobs = _silo.Silo.GetRequiredService<JobBoard>();
        await Wait.UntilAsync(() => Task.FromResult(jobs.Problem?.Contains("kv state drop email") == true));
    }

    [Fact]
    public async Task A_build_without_unique_indexes_starts_and_writes_nothing_until_they_are_dropped()
    {
        await _silo.DeployAsync(_ => { });
        IPurchaseGrain grain = _silo.Grains.GetGrain<IPurchaseGrain>("a");

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => grain.WriteAsync("a"));

        Assert.Contains("'email'", $"{refusal}");
        var jobs = _silo.Silo.GetRequiredService<JobBoard>();
        await Wait.UntilAsync(() => Task.FromResult(jobs.Problem?.Contains("kv state drop email") == true));
        await _silo.RunAsync("state drop email");
        await _silo.RunAsync("state drop lower");
        await grain.WriteAsync("a");
    }

    private async Task DeployAsync(params string[] indexes)
    {
        await _silo.DeployAsync(silo =>
        {
            foreach (string index in indexes) silo.AddStateIndex<Purchase>(index, order => order.Text, unique: true);
        });
        await States.Indexes.RegisterAsync(States.RulesOf<Purchase>()!, default);
    }
}
