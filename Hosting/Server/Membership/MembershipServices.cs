using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Common;

namespace Orleans.Raft.Server;

/// <summary>Wraps a membership table in the rules that apply wherever the table is kept.</summary>
internal static class MembershipServices
{
    /// <param name="unheardLimit">After a silo has written no heartbeat for this long, its vote is no longer needed to
    /// declare another silo dead.</param>
    public static void AddMembership(this IServiceCollection services, Func<IServiceProvider, IMembershipTable> table,
        TimeSpan unheardLimit)
    {
        services.AddSingleton(provider => new OneNameMembershipTable(table(provider)));
        services.AddSingleton(provider => new JoiningMembershipTable(
            provider.GetRequiredService<OneNameMembershipTable>(),
            () => provider.GetRequiredService<ILocalSiloDetails>().SiloAddress,
            version => provider.GetRequiredService<IClusterMembershipService>().Refresh(version).AsTask()));
        services.AddSingleton<IMembershipTable>(provider => new HeartbeatMembershipTable(
            new LocalTimeMembershipTable(provider.GetRequiredService<JoiningMembershipTable>(), TimeProvider.System,
                provider.GetOptions<ClusterMembershipOptions>().NumVotesForDeathDeclaration),
            TimeProvider.System, provider.GetRequiredService<ILogger<HeartbeatMembershipTable>>()));
        services.AddSingleton<SiloIdentity>();
        BreakpointAllowance.AddTo(services);
        services.AddSingleton<ILocalSiloDetails>(provider => provider.GetRequiredService<SiloIdentity>());
        services.ConfigureFirst<ClusterMembershipOptions>(membership =>
        {
            membership.IAmAliveTablePublishTimeout = SiloEntrance.AlivePeriod;
            // Orleans notices missing heartbeats only when it reads the table.
            membership.TableRefreshTimeout = TimeSpan.FromSeconds(5);
            membership.NumMissedTableIAmAliveLimit = (int)(unheardLimit / SiloEntrance.AlivePeriod);
            // Both of these Orleans rules compare another machine's timestamp with the local clock, and neither is
            // needed. A silo that hangs during startup gives up by itself, and a silo that dies during startup fails
            // its probes.
            membership.EvictWhenMaxJoinAttemptTimeExceeded = false;
            membership.SiloGenerationRetirementAge = null;
        });
        // Reconnect quickly, so that a restarted silo is found soon. Until then, frames to it fail fast and are
        // dropped.
        services.ConfigureFirst<ConnectionOptions>(connections =>
            connections.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200));
    }
}
