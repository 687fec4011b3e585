using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Shows other silos, in the manifest, that this one takes part in the move of a grain storage.</summary>
internal sealed class MoveManifest(string name) : IGrainPropertiesProvider
{
    public static bool TakesPart(GrainManifest manifest, string name) =>
        StoreManifest.PropertyOf(manifest, PropertyOf(name)) is not null;

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (grainClass.FullName == StoreManifest.Carrier) properties[PropertyOf(name)] = "1";
    }

    private static string PropertyOf(string name) => $"orleans-raft-move/{name}";
}

/// <summary>
/// Notes the silos that run without a move that has begun. A silo that has the store refuses that by itself, but one
/// without the store, or of 0.3.0, writes to the other provider.
/// </summary>
internal sealed class MoveWatch(IServiceProvider services, string name) : Job($"watch-{name}", TimeSpan.FromSeconds(1))
{
    public override async Task RunAsync(CancellationToken token)
    {
        await NoteOutsidersAsync(services, name, token);
        HasEnded = services.GetRequiredKeyedService<MoveStages>(name).IsKnownFinished;
    }

    /// <returns>Whether such a silo runs now.</returns>
    public static async Task<bool> NoteOutsidersAsync(IServiceProvider services, string name, CancellationToken token)
    {
        var stages = services.GetRequiredKeyedService<MoveStages>(name);
        if (Find() is [] || await stages.ReadAsync(token) != MoveStage.Moving
            || await stages.Rows.HasAsync(stages.Keys.Partial, token)) return false;
        // A silo that was found before the stage was read may have left before the move began.
        if (Find() is not [_, ..] silos) return false;
        await stages.Rows.NoteOutsidersAsync(string.Join(", ", silos), token);
        return true;

        string[] Find()
        {
            ClusterManifest cluster = services.GetRequiredService<IClusterManifestProvider>().Current;
            return [.. services.GetRequiredService<IClusterMembershipService>().CurrentSnapshot.Members.Values
                .Where(silo => silo.Status != SiloStatus.Dead
                    && cluster.Silos.TryGetValue(silo.SiloAddress, out GrainManifest? manifest)
                    && !MoveManifest.TakesPart(manifest, name))
                .Select(silo => silo.Name).Order(StringComparer.Ordinal)];
        }
    }
}
