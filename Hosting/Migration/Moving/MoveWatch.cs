using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Shows other silos, in the manifest, that this one takes part in the move of a grain storage.</summary>
/// <param name="states">The move's registration, which a later one may replace. Null if there is nothing to move.</param>
/// <param name="reminders">Likewise.</param>
internal sealed class MoveManifest(string name, IServiceCollection registered, ServiceDescriptor? states,
    ServiceDescriptor? reminders) : IGrainPropertiesProvider
{
    private const string Both = "1", OnlyStates = "states", OnlyReminders = "reminders";

    /// <param name="move">If given, the silo must move everything that this move has.</param>
    public static bool TakesPart(GrainManifest manifest, string name, FoundMove? move) =>
        SiloProperties.Read(manifest, PropertyOf(name)) switch
        {
            null => false,
            OnlyStates => move is not { HasReminders: true },
            OnlyReminders => move is not { HasStates: true },
            _ => true,
        };

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (!SiloProperties.AreOn(grainClass)) return;
        properties[PropertyOf(name)] = !IsInUse(reminders) ? OnlyStates : IsInUse(states) ? Both : OnlyReminders;
    }

    private static string PropertyOf(string name) => $"orleans-raft-move/{name}";

    private bool IsInUse(ServiceDescriptor? move) => move is not null
        && registered.Last(its => its.ServiceType == move.ServiceType && Equals(its.ServiceKey, move.ServiceKey)) == move;
}

/// <summary>
/// Notes the silos that run without a move that has begun, or without its states or its reminders. A silo that has the store
/// refuses to start like that, but one that ran before or lacks the store writes to the other provider.
/// </summary>
internal sealed class MoveWatch(string name, Named<MoveStages> moves, Late<IClusterManifestProvider> manifests,
    Late<IClusterMembershipService> membership) : Job($"watch-{name}", TimeSpan.FromSeconds(1))
{
    public override async Task RunAsync(CancellationToken token)
    {
        MoveStages stages = moves[name];
        if (stages.Direction == MoveDirection.Out)
        {
            await stages.Exit.NoteAsync(token);
            await stages.ReminderExit.NoteAsync(token);
            return;
        }
        await NoteOutsidersAsync(token);
        HasEnded = stages.IsKnownFinished;
    }

    /// <returns>Whether such a silo runs now.</returns>
    public async Task<bool> NoteOutsidersAsync(CancellationToken token)
    {
        MoveStages stages = moves[name];
        if (await stages.ReadAsync(token) != MoveStage.Moving) return false;
        // Read the stage first, so that a silo that left before the migration began is not reported.
        if (Find(await stages.Rows.FindAsync(token)) is not [_, ..] silos
            || await stages.Rows.HasAsync(stages.Keys.Partial, token)) return false;
        await stages.Rows.NoteOutsidersAsync(string.Join(", ", silos), token);
        return true;

        string[] Find(FoundMove? move)
        {
            ClusterManifest cluster = manifests.Value.Current;
            return [.. membership.Value.CurrentSnapshot.Members.Values
                .Where(silo => silo.Status != SiloStatus.Dead
                    && cluster.Silos.TryGetValue(silo.SiloAddress, out GrainManifest? manifest)
                    && !MoveManifest.TakesPart(manifest, name, move))
                .Select(silo => silo.Name).Order(StringComparer.Ordinal)];
        }
    }
}
