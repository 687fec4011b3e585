using Microsoft.Extensions.Configuration;
using Orleans.Raft.Core;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>The program's checked settings, from the configuration section <c>OrleansRaft</c>.</summary>
/// <param name="Shared">The options of an application's silo. The name, the address, both ports and the directory for
/// <c>silo.state</c> and the seed are always set.</param>
/// <param name="Slots">The slots that silos share; null if the replicas are in the store's directory.</param>
internal sealed record SiloSettings(OrleansRaftSiloOptions Shared, ProgramOptions Own, FormationSettings Formation,
    string StoreDirectory, IReadOnlyList<Slot>? Slots)
{
    public const string Section = OrleansRaftSiloOptions.Section;

    public static IReadOnlyList<Setting> All { get; } =
        [.. SharedSettings.All, .. ProgramOptions.All, .. SecuritySettings.All, .. BackupOptionsReader.All];

    /// <summary>Whether <c>Data</c> or <c>DataDirectory</c> is set.</summary>
    public bool HasDirectory { get; init; }

    public NodeName Name => new(Shared.Name!);

    public bool UsesSeeds => Shared.Seeds is not null;

    /// <param name="problems">Everything that is wrong; each problem names the key, its option and the rule.</param>
    /// <returns>Null if there is a problem.</returns>
    public static SiloSettings? Read(IConfiguration configuration, out IReadOnlyList<string> problems)
    {
        var reader = new SettingsReader(configuration);
        SiloSettings settings = reader.ReadAll();
        problems = reader.Problems;
        return problems.Count == 0 ? settings : null;
    }
}
