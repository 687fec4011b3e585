using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>Puts a silo's store together, for an application and for the <c>Silo</c> program.</summary>
internal static class StoreServices
{
    /// <summary>Adds what every silo has: the store with its <see cref="OrleansRaftSiloOptions"/>, security, backups
    /// and health.</summary>
    /// <param name="place">Says where the store's data is and which nodes form it, after the settings are applied.
    /// </param>
    public static void AddStore(this ISiloBuilder builder, Action<OrleansRaftOptions, IServiceProvider> place)
    {
        builder.AddSecurity();
        builder.AddStoreServices().AddBackups();
        builder.Services.AddSingleton<StoreFormation>().AddSingleton<SiloDirectory>().AddSiloHealth();
        builder.Services.Complete<OrleansRaftOptions>((store, provider) =>
        {
            store.DiskEngine ??= RocksDbEngine.Instance;
            SharedSettings.Apply(provider.GetOptions<OrleansRaftSiloOptions>(), store, IsOwn(store));
            place(store, provider);
        });
    }

    /// <summary>Adds a store in the silo's data directory, unless the application sets one up with
    /// <c>AddOrleansRaft</c>, before or after this call. A second call does nothing.</summary>
    public static void AddApplicationStore(this ISiloBuilder builder)
    {
        IServiceCollection services = builder.Services;
        if (services.Has<StoreFormation>()) return;
        StartRefusal.AddTo(services);
        builder.ReadSiloOptions();
        builder.AddStore(PlaceInDataDirectory);
        services.KeepSiloName(provider => provider.GetService<ExplicitStore>() is null);
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, StoreLifecycle>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, StartReport>();
        services.AddSingleton<IGrainPropertiesProvider>(new StoreManifest(services));
        services.AddSiloCheck(isProgram: false);
        services.AddSingleton<Job>(provider => ServingJob.Create(provider, "formation",
            _ => provider.GetRequiredService<StoreFormation>().MayBeLate, driver => driver.State.AwaitsStore
                ? new JobWaitsException($"The store has not formed yet: {provider.GetRequiredService<SiloNodes>().WhyNotReady}")
                : null));
        services.AddSingleton(provider => new OtherProviders(services, provider)).AddSingleton<OtherProviderGuard>()
            .AddSingleton(provider => new UnmovableProviders(services, provider, provider.GetRequiredService<OtherProviders>()))
            .AddSingleton(_ => new SubscriptionStorages(services))
            .AddSingleton<ISiloVerdict>(provider => provider.GetRequiredService<OtherProviderGuard>())
            .AddSingleton<Job>(provider => provider.GetRequiredService<OtherProviderGuard>());
        services.AddOptions<GrainTypeOptions>()
            .PostConfigure<IServiceProviderIsService>(SubscriptionStorages.RemoveUnusableGrain);
        // A platform stops the next silo as soon as this one is ready, so this one must have caught up by then.
        services.AddHealthChecks().Add(new HealthCheckRegistration("orleans-raft-caught-up", provider => new StoreHealthCheck(
            provider.GetRequiredService<OrleansRaftHealth>(),
            async health => health.AwaitsStore ? null : await health.WhyNotCaughtUpAsync()), null, ["ready"]))
            .Add(Check("live", HealthStatus.Unhealthy, (_, provider) => provider.GetRequiredService<SiloNodes>().WhyNotLive))
            .Add(Check("ready", HealthStatus.Unhealthy, (health, _) => health.AwaitsStore ? null : health.WhyNotReady))
            .Add(Check("space", HealthStatus.Degraded, (health, _) => health.WhyShortOfSpace))
            .Add(Check("load", HealthStatus.Degraded, (health, _) => health.WhyStrained))
            .Add(Check("backup", HealthStatus.Degraded, (health, _) => health.WhyNotBackedUp, health => health.BackupSummary))
            .Add(Check("jobs", HealthStatus.Degraded, (_, provider) => provider.GetRequiredService<JobBoard>().Problem))
            .Add(Check("redundancy", HealthStatus.Degraded, (health, _) => health.WhyNotRedundant));
    }

    /// <summary>Makes the silo refuse to join silos with which it cannot work.</summary>
    public static void AddSiloCheck(this IServiceCollection services, bool isProgram)
    {
        services.AddLateServices().TryAddSingleton<ManifestArrival>();
        services.AddSingleton<IGrainPropertiesProvider>(new ProgramSilos(services, isProgram));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, DirectoryCheck>();
    }

    /// <summary>False if the application has set the store up with <c>AddOrleansRaft</c>.</summary>
    private static bool IsOwn(OrleansRaftOptions store) => !store.HasStorage && store.Slots is null;

    private static void PlaceInDataDirectory(OrleansRaftOptions store, IServiceProvider services)
    {
        store.OutlivesGrains = store.Slots is null;
        if (!IsOwn(store)) return;
        string directory = services.GetRequiredService<SiloFolder>().StoreDirectory;
        store.FindsNodes = true;
        store.OpenStorage = (_, context) => NodeStorage.OpenOwnedAsync(new LocalDisk(directory), context);
    }

    private static HealthCheckRegistration Check(string tag, HealthStatus failure,
        Func<OrleansRaftHealth, IServiceProvider, string?> problem, Func<OrleansRaftHealth, string>? summary = null) =>
        new($"orleans-raft-{tag}",
            services => new StoreHealthCheck(services.GetRequiredService<OrleansRaftHealth>(),
                health => Task.FromResult(problem(health, services)), summary), failure, [tag]);

    private sealed class StoreHealthCheck(OrleansRaftHealth health, Func<OrleansRaftHealth, Task<string?>> problem,
        Func<OrleansRaftHealth, string>? summary = null) : IHealthCheck
    {
        public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
            CancellationToken cancellationToken = default)
        {
            string? why = await problem(health).WaitAsync(cancellationToken);
            if (why is not null) return new HealthCheckResult(context.Registration.FailureStatus, why);
            return HealthCheckResult.Healthy(summary?.Invoke(health));
        }
    }
}
