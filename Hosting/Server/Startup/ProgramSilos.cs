using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;

namespace Orleans.Raft.Server;

/// <summary>
/// Keeps the <c>Silo</c> program out of a cluster whose application needs something of every silo. Orleans gives each
/// silo a share of the reminders, whether it has their service or not.
/// </summary>
internal sealed class ProgramSilos(IServiceCollection services, bool isProgram) : IGrainPropertiesProvider
{
    private const string Property = "orleans-raft-host", Program = "program", WithReminders = "reminders";

    private const string Advice = "Use only silos of the application in its cluster. One with "
        + "OrleansRaft:StoresData=false keeps no data.";

    public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
    {
        if (!SiloProperties.AreOn(grainClass)) return;
        if (isProgram) properties[Property] = Program;
        else if (services.Has<IReminderTable>()) properties[Property] = WithReminders;
    }

    /// <exception cref="OrleansConfigurationException">This silo cannot be in one cluster with the other.</exception>
    public static void Check(GrainManifest local, SiloAddress silo, GrainManifest other)
    {
        if (IsProgram(local) && NeedOf(other) is { } theirs)
            throw new OrleansConfigurationException($"The silo at {silo.Endpoint} is an application's, which {theirs}. "
                + $"The Silo program cannot take part in that. {Advice}");
        if (IsProgram(other) && NeedOf(local) is { } ours)
            throw new OrleansConfigurationException($"This application {ours}, but the silo at {silo.Endpoint} is the "
                + $"Silo program, which cannot take part in that. {Advice}");
    }

    private static bool IsProgram(GrainManifest manifest) => SiloProperties.Read(manifest, Property) == Program;

    private static string? NeedOf(GrainManifest manifest) =>
        SiloProperties.Read(manifest, Property) == WithReminders ? "spreads its reminders over all silos"
        : StoreManifest.DirectoryOf(manifest) == StoreManifest.Own ? "keeps its grain directory in the store"
        : null;
}
