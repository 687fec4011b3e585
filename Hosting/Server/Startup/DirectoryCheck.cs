using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Server;

/// <summary>The registration of a grain directory in the store.</summary>
internal sealed record OwnDirectory(ServiceDescriptor Registration);

/// <summary>Shows other silos, in the manifest, that this one has the store, and which default directory it uses.</summary>
internal sealed class StoreManifest(IServiceCollection services) : IGrainPropertiesProvider
{
    public const string Own = "orleans-raft";
    public const string Other = "other";

    private const string Property = "orleans-raft-directory";

    /// <summary>Null for a silo that has no store.</summary>
    public static string? DirectoryOf(GrainManifest manifest) => SiloProperties.Read(manifest, Property);

    public static bool LacksStore(GrainManifest manifest) => DirectoryOf(manifest) is null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (!SiloProperties.AreOn(grainClass)) return;
        ServiceDescriptor? last = services.LastOrDefault(service => service.ServiceType == typeof(IGrainDirectory)
            && GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY.Equals(service.ServiceKey));
        properties[Property] = services.Any(service =>
            service is { IsKeyedService: false, ImplementationInstance: OwnDirectory own } && own.Registration == last)
            ? Own
            : Other;
    }
}

/// <summary>
/// Refuses to start a silo if it keeps the default grain directory in the store and an active silo does not, or the
/// reverse. Neither would see the other's activations. It also applies the rule of <see cref="ProgramSilos"/>.
/// </summary>
internal sealed partial class DirectoryCheck(IServiceProvider services, ILogger<DirectoryCheck> logger)
    : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>The silos that have not answered in time. The second check does not wait for them again.</summary>
    private SiloAddress[] _silent = [];

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("OrleansRaft.Directory", ServiceLifecycleStage.BecomeActive - 1, CheckAsync);
        // Two silos that start together see each other only once they are active.
        lifecycle.Subscribe("OrleansRaft.DirectoryAgain", ServiceLifecycleStage.Active, CheckAsync);
    }

    private async Task CheckAsync(CancellationToken token)
    {
        var manifests = services.GetRequiredService<IClusterManifestProvider>();
        var silos = services.GetRequiredService<SiloAddresses>();
        SiloAddress self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
        string? here = StoreManifest.DirectoryOf(manifests.LocalGrainManifest);
        // The active silos are alike, so one manifest is enough.
        if (!await ManifestArrival.TryWaitAsync(
            services, all => Others() is var others && (others is [] || others.Any(all.Silos.ContainsKey)), token))
        {
            _silent = Others();
            if (here is not null) LogNotChecked(logger);
        }
        foreach ((SiloAddress silo, GrainManifest other) in manifests.Current.Silos)
        {
            ProgramSilos.Check(manifests.LocalGrainManifest, silo, other);
            string there = StoreManifest.DirectoryOf(other) ?? StoreManifest.Other;
            if (here is not null && there != here) throw Refuse(silo, here);
        }

        SiloAddress[] Others() => [.. silos.Active.Values.Where(silo => !silo.Endpoint.Equals(self.Endpoint)).Except(_silent)];
    }

    private static OrleansConfigurationException Refuse(SiloAddress silo, string here) => new(here == StoreManifest.Own
        ? $"This silo keeps the default grain directory in the store, but the silo at {silo.Endpoint} does not, so grains "
            + "would be active twice. To keep the present directory, replace UseOrleansRaft() with the single "
            + "providers, such as AddOrleansRaftGrainStorageAsDefault() and UseOrleansRaftReminders(). To change it, "
            + "stop all silos first."
        : $"The silo at {silo.Endpoint} keeps the default grain directory in the store, but this silo does not, so grains "
            + "would be active twice. Add AddOrleansRaftGrainDirectoryAsDefault() here, or stop all silos to change "
            + "the directory.");

    [LoggerMessage(562, LogLevel.Warning, "No active silo has said which grain directory it uses. If that is another than "
        + "this silo's, grains can be active twice.")]
    private static partial void LogNotChecked(ILogger logger);
}
