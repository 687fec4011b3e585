using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers scheduled and continuous backups, the restore at the start, and the standby.</summary>
internal static class BackupServices
{
    public static void AddBackups(this IServiceCollection services, Func<IServiceProvider, BackupSettings> settings)
    {
        services.AddSingleton(settings).AddSingleton<BackupHealth>().AddSingleton<SiloRestore>();
        services.AddSingleton<RestoreConfirmation>().AddJob<BackupSchedule>().AddJob<RetirementJob>();
        services.AddSingleton(provider => new ApplicationGate(isOpen: provider.GetRequiredService<BackupSettings>().Follow is null));
        services.AddSingleton<SiloRole>().AddSingleton<SiloLogEvents>().AddJob<ShippingJob>().AddJob<StandbyJob>();
        services.AddSingleton<ClosedActivations>().AddSingleton<EarlyGateway>().AddSingleton(DeferringLifecycle.Choose);
        services.AddSingleton<IConfigureGrainTypeComponents>(provider => provider.GetRequiredService<ClosedActivations>());
        services.AddHostedService(provider => provider.GetRequiredService<RestoreConfirmation>());
        services.AddSingleton<IBackupWatch>(provider => provider.GetRequiredService<BackupHealth>());
        services.AddSingleton(provider => new RestoreAgreement(
            hasSource: provider.GetRequiredService<BackupSettings>() is not { RestoreFrom: null, Follow: null },
            () => AskOtherSilosAsync(provider)));
        services.AddOptions<OrleansRaftOptions>().Configure<BackupSettings, RestoreAgreement>((store, backups, agreement) =>
        {
            (store.WhyHeldBack, store.GetRestoreStance) = (SiloRestore.Reason, () => Encode(agreement));
            if (backups.Follow is not null) store.WhyClosed = SiloRole.IsStandby;
            if ((backups.RestoreFrom ?? backups.Follow) is not null) store.ReadBackup = name => FillSource.ReadAsync(backups.OpenSource, name);
        });
    }

    public static HealthCheckRegistration Check() => new("orleans-raft-backup",
        services => new BackupCheck(services.GetRequiredService<BackupHealth>()), HealthStatus.Degraded, ["backup"]);

    private static (byte, long?) Encode(RestoreAgreement agreement) => agreement.Stance switch
    {
        RestoreStance.Vouches => ((byte)RestoreStance.Serves, agreement.EndVersion),
        var stance => ((byte)stance, null),
    };

    /// <summary>These services are looked up late, because they need the options, which need the agreement.</summary>
    private static Task<SiloStance[]> AskOtherSilosAsync(IServiceProvider services)
    {
        (SiloNodes nodes, SiloAddresses silos) = (services.GetRequiredService<SiloNodes>(), services.GetRequiredService<SiloAddresses>());
        return Task.WhenAll(silos.Active.Concat(silos.Leaving).Where(silo => silo.Key != nodes.SiloName).Select(async silo =>
        {
            (byte? stance, long? endVersion, bool runsNoStore) = await nodes.Network.GetRestoreStanceAsync(silo.Value, nodes.Slowness);
            // A silo without the store never serves it.
            return endVersion is { } version ? new SiloStance(silo.Key, RestoreStance.Vouches, version)
                : new SiloStance(silo.Key, runsNoStore ? RestoreStance.Waits : (RestoreStance?)stance ?? RestoreStance.NoAnswer);
        }));
    }

    private sealed class BackupCheck(BackupHealth health) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
            CancellationToken cancellationToken = default) => Task.FromResult(health.Problem is { } why
            ? new HealthCheckResult(context.Registration.FailureStatus, why)
            : HealthCheckResult.Healthy(health.Summary));
    }
}
