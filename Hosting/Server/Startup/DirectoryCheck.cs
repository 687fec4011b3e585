using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.GrainDirectory;
using Orleans.Metadata;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;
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
internal sealed partial class DirectoryCheck(Late<IClusterManifestProvider> cluster, Late<ManifestArrival> arrival,
    Late<SiloAddresses> addresses, Late<ILocalSiloDetails> local, Late<IHostApplicationLifetime> lifetime,
    Late<ServingDriver> serving, ILogger<DirectoryCheck> logger) : ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>The silos that have not answered in time. The second check does not wait for them again.</summary>
    private SiloAddress[] _silent = [];

    public void Participate(ISiloLifecycle lifecycle)
    {
        lifecycle.Subscribe("OrleansRaft.Directory", ServiceLifecycleStage.BecomeActive - 1, CheckAsync);
        // Two silos that start together see each other only once they are active.
        lifecycle.Subscribe("OrleansRaft.DirectoryAgain", ServiceLifecycleStage.Active, async token =>
        {
            await CheckAsync(token);
            if (_silent is not []) CheckLaterAsync().Ignore();
        });
    }

    /// <summary>Checks the silent silos whenever a manifest arrives.</summary>
    /// <returns>The first refusal; null once the updates have ended.</returns>
    public static async Task<OrleansConfigurationException?> FindLateRefusalAsync(
        GrainManifest local, IAsyncEnumerable<ClusterManifest> updates, SiloAddress[] silent, CancellationToken token)
    {
        try
        {
            await foreach (ClusterManifest cluster in updates.WithCancellation(token))
                foreach (SiloAddress silo in silent.Where(cluster.Silos.ContainsKey))
                    Check(local, silo, cluster.Silos[silo]);
            return null;
        }
        catch (OrleansConfigurationException refusal)
        {
            return refusal;
        }
    }

    private static void Check(GrainManifest local, SiloAddress silo, GrainManifest other)
    {
        ProgramSilos.Check(local, silo, other);
        string there = StoreManifest.DirectoryOf(other) ?? StoreManifest.Other;
        if (StoreManifest.DirectoryOf(local) is { } here && there != here) throw Refuse(silo, here);
    }

    private async Task CheckAsync(CancellationToken token)
    {
        IClusterManifestProvider manifests = cluster.Value;
        SiloAddresses silos = addresses.Value;
        SiloAddress self = local.Value.SiloAddress;
        // The active silos are alike, so one manifest is enough.
        if (!await arrival.Value.TryWaitAsync(
            all => Others() is var others && (others is [] || others.Any(all.Silos.ContainsKey)), token))
        {
            _silent = [.. _silent, .. Others()];
            LogNotChecked(logger);
        }
        foreach ((SiloAddress silo, GrainManifest other) in manifests.Current.Silos)
            Check(manifests.LocalGrainManifest, silo, other);

        SiloAddress[] Others() => [.. silos.Active.Values.Where(silo => !silo.Endpoint.Equals(self.Endpoint)).Except(_silent)];
    }

    /// <summary>The start cannot be refused for silent silos, because after a crash of all silos they never answer.
    /// </summary>
    private async Task CheckLaterAsync()
    {
        IClusterManifestProvider manifests = cluster.Value;
        CancellationToken stopping = lifetime.Value.ApplicationStopping;
        GrainManifest own = manifests.LocalGrainManifest;
        if (await FindLateRefusalAsync(own, manifests.Updates, _silent, stopping) is { } refusal)
            serving.Value.Report(new Observation.Failed(refusal));
    }

    private static OrleansConfigurationException Refuse(SiloAddress silo, string here) => new(here == StoreManifest.Own
        ? $"This silo keeps the default grain directory in the store, but the silo at {silo.Endpoint} does not, so grains "
            + "would be active twice. To keep the present directory, replace UseOrleansRaft() with the single "
            + "providers, such as AddOrleansRaftGrainStorageAsDefault() and UseOrleansRaftReminders(). To change it, "
            + "stop all silos first."
        : $"The silo at {silo.Endpoint} keeps the default grain directory in the store, but this silo does not, so grains "
            + "would be active twice. Add AddOrleansRaftGrainDirectoryAsDefault() here, or stop all silos to change "
            + "the directory.");

    [LoggerMessage(562, LogLevel.Information, "No active silo has said which grain directory it uses. If one answers "
        + "later, and has another directory, this silo stops.")]
    private static partial void LogNotChecked(ILogger logger);
}
