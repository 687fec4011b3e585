using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Server;
using Orleans.Raft.Silo;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tests how soon a dead silo is declared dead, using the options of the Silo program's host. Slots move only after
/// that declaration; elections do not wait for it.
/// </summary>
public sealed class MembershipTuningTests
{
    [Fact]
    public async Task A_dead_silo_with_slots_is_declared_dead_within_seconds()
    {
        ClusterMembershipOptions membership = await ResolveAsync([new Slot(new("slot-1"), "Host=db", "db")]);
        Assert.Equal((TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(1), 3, TimeSpan.FromSeconds(5)),
            (membership.ProbeTimeout, membership.MaxProbeTimeout, membership.NumMissedProbesLimit,
                membership.TableRefreshTimeout));
        Assert.Equal(SiloEntrance.AlivePeriod, membership.IAmAliveTablePublishTimeout);
    }

    [Fact]
    public async Task A_silo_with_a_disk_of_its_own_is_given_more_time()
    {
        ClusterMembershipOptions membership = await ResolveAsync(slots: null);
        Assert.Equal((TimeSpan.FromSeconds(2), 5, TimeSpan.FromSeconds(5)),
            (membership.ProbeTimeout, membership.NumMissedProbesLimit, membership.TableRefreshTimeout));
        Assert.True(membership.MaxProbeTimeout > membership.ProbeTimeout); // The default of Orleans.
        Assert.Equal(SiloEntrance.AlivePeriod, membership.IAmAliveTablePublishTimeout);
    }

    /// <summary>
    /// After a failed heartbeat, a silo of version 0.1.0 waits up to 64 s. A silo that is unheard for that long must
    /// still count when Orleans calculates how many votes it needs. Otherwise a single vote could declare a silo dead.
    /// </summary>
    [Fact]
    public async Task Neither_a_database_outage_nor_a_wrong_clock_excludes_a_silo_from_voting_or_evicts_it()
    {
        ClusterMembershipOptions membership = await ResolveAsync(slots: null);
        Assert.True(membership.IAmAliveTablePublishTimeout * membership.NumMissedTableIAmAliveLimit
            > TimeSpan.FromSeconds(64 + 30));
        Assert.False(membership.EvictWhenMaxJoinAttemptTimeExceeded);
        Assert.Null(membership.SiloGenerationRetirementAge);
    }

    /// <summary>
    /// Failed heartbeats are hidden from Orleans, because it would back off for longer after each one.
    /// </summary>
    [Fact]
    public async Task Orleans_is_not_told_that_a_heartbeat_could_not_be_written()
    {
        using IHost host = await BuildAsync(slots: null);
        IMembershipTable table = host.Services.GetRequiredService<IMembershipTable>();
        await Assert.ThrowsAsync<DirectoryNotFoundException>(() => table.ReadAllAsync());
        await table.UpdateIAmAliveAsync(new MembershipEntry());
    }

    private static async Task<ClusterMembershipOptions> ResolveAsync(IReadOnlyList<Slot>? slots)
    {
        using IHost host = await BuildAsync(slots);
        return host.Services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
    }

    /// <summary>Makes a host that is not started and whose membership file cannot be used.</summary>
    private static async Task<IHost> BuildAsync(IReadOnlyList<Slot>? slots)
    {
        IConfigurationRoot configuration = new ConfigurationBuilder().AddInMemoryCollection(
            new Dictionary<string, string?>
            {
                [$"{SiloSettings.Section}:Name"] = "silo-1",
                [$"{SiloSettings.Section}:Membership"] = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName(), "file"),
            }).Build();
        SiloSettings settings = SiloSettings.Read(configuration, out _)!;
        if (slots is not null)
        {
            settings.Own.Database = "Host=db";
            settings = settings with
            {
                Slots = slots,
                Formation = settings.Formation with { Nodes = [.. slots.Select(slot => slot.Name)] },
            };
        }
        SiloEndpoints endpoints = await SiloEndpoints.ResolveAsync(settings, CancellationToken.None);
        return SiloHost.Build(settings, endpoints, configuration);
    }
}
