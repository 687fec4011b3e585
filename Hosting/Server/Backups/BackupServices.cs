using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Backups;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>Registers scheduled and continuous backups, the restore at the start, and the standby.</summary>
internal static class BackupServices
{
    public static void AddBackups(this ISiloBuilder silo)
    {
        IServiceCollection services = silo.Services;
        DeferringLifecycle.AddTo(silo);
        HeldGrainCalls.AddTo(services);
        // The Silo program has its own sign of development, and registers its surroundings.
        services.TryAddSingleton(
            provider => Surroundings.Find(provider.GetService<IHostEnvironment>()?.IsDevelopment() == true));
        services.AddSingleton(provider => provider.GetRequiredService<Surroundings>()
            .Judge(SettingsOf(provider.GetOptions<OrleansRaftSiloOptions>())));
        services.AddSingleton<BackupHealth>().AddJob<BackupSchedule>();
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<ServingDriver>(provider,
            provider.GetRequiredService<SiloStore>().CreateRestoreClient(), provider.GetRequiredService<ILogger<ServingDriver>>()));
        services.AddSingleton(provider => GateOf(provider, ServingPhase.Serving));
        Show("retirement", backups => backups.Continuous is null, driver => driver.FailureOf(ServingWork.Watch));
        Show("backups", backups => backups.Continuous is not null, driver => driver.FailureOf(ServingWork.Ship));
        Show("lineage", backups => backups.To is not null, driver =>
            driver.State.Retirement is null && (driver.FailureOf(ServingWork.Answer) ?? driver.FailureOf(ServingWork.Lineage)) is { } failure
                ? new JobWaitsException(failure.Message)
                : null);
        Show("standby", backups => backups.Follow is not null, driver => driver.State.Standby switch
        {
            { IsPromoted: true } => null,
            { Problem: { } problem } => new JobWaitsException($"The standby does not advance: {problem.TrimEnd('.')}."),
            _ => driver.FailureOf(ServingWork.Prove) ?? driver.FailureOf(ServingWork.Follow),
        });
        services.AddSingleton<ClosedActivations>().AddSingleton<EarlyGateway>();
        services.AddSingleton<IConfigureGrainTypeComponents>(provider => provider.GetRequiredService<ClosedActivations>());
        services.AddSingleton<IBackupWatch>(provider => provider.GetRequiredService<BackupHealth>());
        services.AddSingleton(provider => new RestoreAgreement(
            hasSource: provider.GetRequiredService<BackupSettings>().Source != StoreSource.None,
            () => AskOtherSilosAsync(provider)));
        services.AddSingleton<StoreHost>().AddSingleton<IStoreHost>(provider => provider.GetRequiredService<StoreHost>());

        void Show(string job, Func<BackupSettings, bool> isNeeded, Func<ServingDriver, Exception?> findFailure) =>
            services.AddSingleton<Job>(provider => ServingJob.Create(provider, job, isNeeded, findFailure));
    }

    /// <summary>A silo whose providers use another store has no driver.</summary>
    public static JobGate GateOf(IServiceProvider services, ServingPhase work) =>
        token => services.GetService<ServingDriver>()?.UntilAsync(state => state.Allows(work), token) ?? Task.CompletedTask;

    /// <param name="options">Must be valid.</param>
    public static BackupSettings SettingsOf(OrleansRaftSiloOptions options) => new(options.Backup.To, options.Backup.Every,
        BackupTimes.ParseRetention(options.Backup.Keep)!, options.Backup.KeyFile, options.RestoreFrom, options.RestoreAt)
    {
        Continuous = options.Backup is { Continuous: true } backup
            ? new LogSettings(backup.ShipEvery, backup.KeepAll, BackupTimes.ParseRetention(backup.Keep)!.Age!.Value)
            : null,
        Follow = options.Follow,
        BeginEmpty = options.BeginEmpty?.Split(
            ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries) ?? [],
    };

    /// <summary>These services are looked up late, because they need the host, which needs the agreement.</summary>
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
}
