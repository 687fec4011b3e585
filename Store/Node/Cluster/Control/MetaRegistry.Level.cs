using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// The cluster's <see cref="FeatureLevel"/>. It is raised to the floor when every running node reports support for it,
/// and further only when every node does.
/// </content>
internal sealed partial class MetaRegistry
{
    private ulong _levelRevision;

    /// <summary>
    /// Invariant: the level never falls. Above the floor, every node with replicas has reported that it supports it.
    /// </summary>
    public int Level { get; private set; }

    /// <summary>Delays the levels above <see cref="FeatureLevel.Floor"/>.</summary>
    public FormatHold Hold { private get; init; } = new(TimeSpan.Zero, stored: null, () => DateTimeOffset.UnixEpoch);

    /// <summary>Raises the level to the highest that all nodes support; false if it is unchanged.</summary>
    /// <param name="wanted">The highest level that does not wait for the hold.</param>
    public bool RaiseLevel(TimeSpan now, int wanted = FeatureLevel.Floor)
    {
        int highest = FeatureLevel.Highest.Number;
        if (Level == highest) return false;
        NodeEntry[] nodes = NeededNodes();
        int known = KnownByAll(nodes, now);
        if (Hold.Count(now, known == highest, nodes.Any(node => IsOlder(node, now, highest))) is { } row)
            _unwritten.Add(MetaRows.Put(row));
        if (Hold.Left > TimeSpan.Zero) known = Math.Min(known, Math.Max(wanted, FeatureLevel.Floor));
        // A node below the floor runs a version that is too old, and the formats must stay as that version left them.
        // Only the seeds' store, whose nodes report level 1, rises from 0 to a level below the floor.
        if (known <= Level || (known < FeatureLevel.Floor && Level > 0)) return false;
        Level = known;
        _levelRevision = ++Revision;
        _unwritten.Add(MetaRows.PutLevel(known));
        return true;
    }

    /// <summary>The durable level, which is announced to nodes; -1 while it may be about to rise.</summary>
    public int LevelToTell(TimeSpan now) =>
        Durable.Level == 0 && (Level > 0 || IsListening(now)) ? -1 : Durable.Level;

    /// <summary>Whether every node that reports has been told of the level that this controller has raised.</summary>
    public bool IsLevelKnown(TimeSpan now) => _levelRevision == 0 || NeededNodes().All(node =>
        !Reports(node.Row.Name, now) || (node.Map.Controller == Controller && node.Map.Number >= _levelRevision));

    /// <summary>Names the nodes that keep the cluster from reaching a level; null if none does.</summary>
    public string? WhyNotUpgraded(TimeSpan now, int level)
    {
        NodeEntry[] nodes = Level >= level ? [] : NeededNodes();
        string older = string.Join(", ", nodes.Where(node => IsOlder(node, now, level)).Select(node => node.Row.Name));
        string down = string.Join(", ", nodes.Select(node => node.Row.Name).Where(node => !Reports(node, now)));
        return older.Length > 0
            ? $"a silo runs a version before {FeatureLevel.Of(level).Program} or has KeepFormats (reported by {older})"
            : down.Length > 0 ? $"some nodes do not answer ({down})" : null;
    }

    /// <summary>Whether only the hold keeps the cluster from reaching a level.</summary>
    public bool IsHeld(TimeSpan now, int level) => Level < level && WhyNotUpgraded(now, level) is null;

    /// <summary>Says which formats the cluster uses, and for how long it can go back.</summary>
    public string DescribeFormats(TimeSpan now)
    {
        string formats = $"formats {FeatureLevel.Of(Level).Program}";
        if (Level == FeatureLevel.Highest.Number) return $"{formats}: older versions cannot read the cluster's data";
        int next = Level < FeatureLevel.Floor ? FeatureLevel.Floor : FeatureLevel.Highest.Number;
        if (WhyNotUpgraded(now, next) is { } why) return $"{formats}: kept, because {why}";
        long minutes = (long)Math.Ceiling(Hold.Left.TotalMinutes);
        return string.Create(CultureInfo.InvariantCulture, $"{formats}: kept for {minutes / 60} h {minutes % 60} min more")
            + $", so that the cluster can go back; 'upgrade finish' switches to {FeatureLevel.Highest.Program} now";
    }

    private bool IsOlder(NodeEntry node, TimeSpan now, int level) => Reports(node.Row.Name, now) && node.Level < level;

    /// <summary>All nodes except those that were removed and have no replica left.</summary>
    private NodeEntry[] NeededNodes()
    {
        if (_nodes.Values.All(node => node.Row.Intent != NodeIntent.Removed)) return [.. _nodes.Values];
        var used =
            Groups.Values.SelectMany(group => group.Descriptor.Replicas).Select(replica => replica.Node).ToHashSet();
        return [.. _nodes.Values.Where(node => node.Row.Intent != NodeIntent.Removed || used.Contains(node.Row.Name))];
    }

    /// <summary>
    /// The highest level that all nodes support. A node that is down may return with the previous version, so it
    /// counts as the floor. If it returns with an older one, its replicas stop at the level's entry.
    /// </summary>
    private int KnownByAll(NodeEntry[] nodes, TimeSpan now)
    {
        int known = FeatureLevel.Highest.Number;
        // A node that has had no time to report may well be running an older version.
        int silent = IsListening(now) ? 0 : FeatureLevel.Floor;
        foreach (NodeEntry node in nodes)
        {
            if (_faults.Has(FaultPoint.LevelRisesTooEarly) && node.Level == 0) continue;
            known = Math.Min(known, Reports(node.Row.Name, now) ? node.Level : silent);
        }
        return known;
    }
}
