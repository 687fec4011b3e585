using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Orleans.Raft.Server;

/// <summary>Wraps a membership table in the rules that apply wherever the table is kept.</summary>
internal static class MembershipServices
{
    /// <param name="silenceLimit">After this time, the vote of a silent silo is no longer needed to declare another
    /// silo dead.</param>
    public static void AddMembership(this IServiceCollection services, Func<IServiceProvider, IMembershipTable> table,
        TimeSpan silenceLimit)
    {
        services.AddSingleton(provider => new OneNameMembershipTable(table(provider)));
        services.AddSingleton<IMembershipTable>(provider => new HeartbeatMembershipTable(
            new LocalTimeMembershipTable(provider.GetRequiredService<OneNameMembershipTable>(), TimeProvider.System),
            TimeProvider.System, provider.GetRequiredService<ILogger<HeartbeatMembershipTable>>()));
        services.AddSingleton<SiloIdentity>();
        services.AddSingleton<ILocalSiloDetails>(provider => provider.GetRequiredService<SiloIdentity>());
        services.ConfigureFirst<ClusterMembershipOptions>(membership =>
        {
            membership.IAmAliveTablePublishTimeout = SiloEntrance.AlivePeriod;
            // Orleans notices the silence of a silo only when it reads the table.
            membership.TableRefreshTimeout = TimeSpan.FromSeconds(5);
            membership.NumMissedTableIAmAliveLimit = (int)(silenceLimit / SiloEntrance.AlivePeriod);
            // Both rules compare a time of another machine with this machine's clock, and neither is needed: a silo
            // that hangs while it starts gives up by itself, and one that dies then does not answer probes.
            membership.EvictWhenMaxJoinAttemptTimeExceeded = false;
            membership.SiloGenerationRetirementAge = null;
        });
        // A frame to a silo that is gone fails fast and is dropped. A silo that comes back should be found soon.
        services.ConfigureFirst<ConnectionOptions>(connections =>
            connections.ConnectionRetryDelay = TimeSpan.FromMilliseconds(200));
    }
}
