using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue.RocksDb;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Server;

/// <summary>Registers the store for a silo whose application depends on it.</summary>
internal static class StoreServices
{
    /// <summary>Adds a store in the silo's data directory, unless the application sets one up with
    /// <c>AddOrleansRaft</c>, before or after this call. A second call does nothing.</summary>
    public static void AddApplicationStore(this ISiloBuilder builder)
    {
        IServiceCollection services = builder.Services;
        if (services.Has<StoreFormation>()) return;
        builder.ReadSiloOptions();
        builder.AddStoreServices();
        services.KeepSiloName(provider => provider.GetService<ExplicitStore>() is null);
        services.Complete<OrleansRaftOptions>(Complete);
        services.AddSingleton<StoreFormation>();
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, StoreLifecycle>();
        services.AddSingleton<IGrainPropertiesProvider>(new StoreManifest(services));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, DirectoryCheck>();
        services.AddSingleton<LateFormation>().AddSingleton<Job>(provider => provider.GetRequiredService<LateFormation>());
        services.AddSingleton(provider => new OtherProviders(services, provider)).AddSingleton<OtherProviderGuard>()
            .AddSingleton(provider => new UnmovableProviders(services, provider, provider.GetRequiredService<OtherProviders>()))
            .AddSingleton(_ => new SubscriptionStorages(services))
            .AddSingleton<ISiloVerdict>(provider => provider.GetRequiredService<OtherProviderGuard>())
            .AddSingleton<Job>(provider => provider.GetRequiredService<OtherProviderGuard>());
        services.AddBackups(provider => BackupSettings.Of(provider.GetOptions<OrleansRaftSiloOptions>()));
        services.AddOptions<GrainTypeOptions>()
            .PostConfigure<IServiceProviderIsService>(SubscriptionStorages.RemoveUnusableGrain);
        services.AddSiloHealth();
        services.AddHealthChecks().Add(Check("live", nodes => nodes.WhyNotLive))
            .Add(new HealthCheckRegistration("orleans-raft-ready",
                provider => new StoreHealthCheck(() => provider.GetRequiredService<LateFormation>().IsAwaited
                    ? null
                    : provider.GetRequiredService<SiloNodes>().WhyNotReady),
                HealthStatus.Unhealthy, ["ready"]))
            .Add(Check("space", nodes => nodes.WhyShortOfSpace, HealthStatus.Degraded))
            .Add(BackupServices.Check())
            .Add(new HealthCheckRegistration("orleans-raft-jobs",
                provider => new StoreHealthCheck(() => provider.GetRequiredService<JobBoard>().Problem),
                HealthStatus.Degraded, ["jobs"]))
            .Add(new HealthCheckRegistration("orleans-raft-redundancy",
                provider => new StoreHealthCheck(() => provider.GetRequiredService<SiloRoutes>().WhyNotRedundant),
                HealthStatus.Degraded, ["redundancy"]));
    }

    private static void Complete(OrleansRaftOptions store, IServiceProvider services)
    {
        store.OutlivesGrains = store.Slots is null;
        store.DiskEngine ??= RocksDbEngine.Instance;
        bool isOwn = !store.HasStorage && store.Slots is null;
        SharedSettings.Apply(services.GetOptions<OrleansRaftSiloOptions>(), store, isOwn);
        if (!isOwn) return;
        string directory = services.GetRequiredService<SiloFolder>().StoreDirectory;
        store.FindsNodes = true;
        store.OpenStorage = (_, context) => NodeStorage.OpenOwnedAsync(new LocalDisk(directory), context);
    }

    private static HealthCheckRegistration Check(
        string tag, Func<SiloNodes, string?> problem, HealthStatus failure = HealthStatus.Unhealthy) =>
        new($"orleans-raft-{tag}",
            services => new StoreHealthCheck(() => problem(services.GetRequiredService<SiloNodes>())), failure, [tag]);

    private sealed class StoreHealthCheck(Func<string?> problem) : IHealthCheck
    {
        public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context,
            CancellationToken cancellationToken = default) => Task.FromResult(problem() is { } why
            ? new HealthCheckResult(context.Registration.FailureStatus, why)
            : HealthCheckResult.Healthy());
    }
}
