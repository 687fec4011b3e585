using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests which answers of a registry allow a fenced silo to trust its table of slots again.</summary>
[Collection(nameof(SharedCluster))]
public sealed class SlotRegistryClientTests : IAsyncLifetime
{
    private const long Version = 5;

    private readonly ScriptedRegistry _registry = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly SlotRegistryClient _client;
    private Task _following = Task.CompletedTask;
    private long _fenced;

    public SlotRegistryClientTests(RaftTestCluster cluster)
    {
        IServiceProvider silo = cluster.ServicesOf(RaftTestCluster.Names[0]);
        _client = new SlotRegistryClient(ActivatorUtilities.CreateInstance<NodePlaces>(silo),
            silo.GetRequiredService<SiloAddresses>(), _ => _registry, NullLogger.Instance);
    }

    /// <summary>Lets the client learn a table.</summary>
    public async Task InitializeAsync()
    {
        _registry.Answer = seen => seen < Version ? new SlotTable(Version, []) : null;
        var candidate = new SlotCandidate(new SlotHolder("silo", "nowhere"), []);
        _following = Task.Run(() => _client.FollowTableAsync(candidate, _stop.Token));
        await RaftTestCluster.WaitAsync("the client has the table", () => _client.HasConfirmedAfter(0));
    }

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await _following;
        _client.Dispose();
    }

    [Fact]
    public async Task A_registry_in_charge_confirms_a_table_that_has_not_changed()
    {
        Doubt();
        await RaftTestCluster.WaitAsync("the table is confirmed", () => _client.HasConfirmedAfter(_fenced));
    }

    [Fact]
    public async Task A_registry_that_is_not_in_charge_does_not_confirm_the_table()
    {
        _registry.Answer = _ => null;
        Doubt();
        await RaftTestCluster.WaitAsync("two answers have come", () => _client.LastQuestion > _fenced + 2);
        Assert.False(_client.HasConfirmedAfter(_fenced));
    }

    [Fact]
    public async Task A_registry_that_lost_its_table_confirms_only_after_it_has_made_a_newer_one()
    {
        _registry.Answer = seen => seen < 1 ? new SlotTable(1, []) : null;
        Doubt();
        await RaftTestCluster.WaitAsync("two answers have come", () => _client.LastQuestion > _fenced + 2);
        Assert.False(_client.HasConfirmedAfter(_fenced));

        _registry.Answer = seen => seen == Version ? new SlotTable(Version + 1, []) : null;
        await RaftTestCluster.WaitAsync("the newer table has come", () => _client.HasConfirmedAfter(_fenced));
    }

    [Fact]
    public async Task A_registry_that_was_behind_confirms_the_table_once_it_has_caught_up()
    {
        long known = Version - 1;
        bool hasAnswered = false;
        _registry.Answer = seen =>
        {
            hasAnswered |= seen < known;
            if (seen < known) return new SlotTable(known, []);
            // A silo's newer version makes the registry read the stored table.
            if (hasAnswered) known = Version;
            return null;
        };
        Doubt();
        await RaftTestCluster.WaitAsync("the table is confirmed", () => _client.HasConfirmedAfter(_fenced));
    }

    private void Doubt()
    {
        _fenced = _client.LastQuestion;
        _client.AskAgain();
    }

    /// <summary>A registry whose answer the test chooses from the version that the silo has seen.</summary>
    private sealed class ScriptedRegistry : ISlotRegistryGrain
    {
        public volatile Func<long, SlotTable?> Answer = _ => null;

        public Task<SlotTable?> WaitForTable(SlotCandidate candidate, long seen) => Task.FromResult(Answer(seen));

        public Task Release(string slot, long number) => throw new NotSupportedException();

        public Task Leave(SlotHolder silo) => throw new NotSupportedException();
    }
}
