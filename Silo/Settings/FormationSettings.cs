using Orleans.Raft.Core;
using Orleans.Raft.Grains;

namespace Orleans.Raft.Silo;

/// <summary>The nodes and groups of a new cluster, and whether this silo joins an existing one.</summary>
internal sealed record FormationSettings
{
    public required IReadOnlyList<NodeName> Nodes { get; init; }

    /// <summary>Whether the cluster forms with all slots that there are, because no nodes were named.</summary>
    public bool FormsWithAllSlots { get; init; }

    public bool Joins { get; init; }

    /// <summary>Whether the seeds decide who forms the cluster, as in an application.</summary>
    public bool FindsNodes { get; init; }

    /// <summary>Whether seeds are used and <see cref="Nodes"/> is only the default, which a store may not match.</summary>
    public bool HasDefaultNodes { get; init; }

    public bool KeepsFormats { get; init; }

    public int? Groups { get; init; }

    public IReadOnlyList<byte[]>? SplitKeys { get; init; }

    public static FormationSettings Read(
        SettingsReader reader, OrleansRaftOptions shared, IReadOnlyList<Slot>? slots, bool usesSeeds)
    {
        string all = slots is null ? "silo-1,silo-2,silo-3" : string.Join(',', slots.Select(slot => slot.Name));
        string[] nodes = [.. reader.Text("Nodes", all).Split(',', StringSplitOptions.TrimEntries)];
        reader.Check("Nodes", slots is null || nodes.All(node => slots.Any(slot => slot.Name.Value == node)),
            $"names of slots ({all})");
        reader.Check("Nodes", nodes.All(node => node.Length > 0)
            && nodes.Distinct(StringComparer.Ordinal).Count() == nodes.Length,
            "names separated by commas, with no empty or duplicate names");
        bool hasDefaultNodes = usesSeeds && !reader.Has("Nodes");
        // Before 0.3.0, these silos formed or joined a cluster of the default nodes.
        bool usesDefaultNodes = reader.Flag("AutoJoin") || nodes.Contains(reader.Text("Name", ""));
        var settings = new FormationSettings
        {
            Nodes = [.. nodes.Select(node => new NodeName(node))],
            FormsWithAllSlots = slots is not null && !reader.Has("Nodes"),
            Joins = reader.Flag("Join")
                || (reader.Flag("AutoJoin") && slots is null && !nodes.Contains(reader.Text("Name", ""))),
            FindsNodes = hasDefaultNodes && !reader.Flag("Join") && (reader.Has("FirstSilos") || !usesDefaultNodes),
            HasDefaultNodes = hasDefaultNodes,
            KeepsFormats = shared.KeepFormats,
            Groups = shared.Groups,
            SplitKeys = shared.SplitKeys,
        };
        reader.Check("Join", slots is null || !settings.Joins,
            "left out with Slots (--slots): silos join and leave automatically");
        return settings;
    }
}
