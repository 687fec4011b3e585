using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>
/// The cluster's <see cref="FeatureLevel"/>, which is raised only when every node reports support for the new level.
/// </content>
internal sealed partial class MetaRegistry
{
    private ulong _levelRevision;
    private int _durableLevel;

    /// <summary>
    /// Invariant: the level never falls, and every node with replicas has reported that it supports it.
    /// </summary>
    public int Level { get; private set; }

    /// <summary>Raises the level to the highest that all nodes support; false if it is unchanged.</summary>
    public bool RaiseLevel(TimeSpan now)
    {
        if (Level == FeatureLevel.Highest.Number) return false;
        int known = KnownByAll(now);
        if (known <= Level) return false;
        Level = known;
        _levelRevision = ++Revision;
        _unwritten.Add(MetaRows.PutLevel(known));
        return true;
    }

    /// <summary>The durable level, which is announced to nodes; -1 while it may be about to rise.</summary>
    public int LevelToTell(TimeSpan now) =>
        _durableLevel == 0 && (Level > 0 || IsListening(now)) ? -1 : _durableLevel;

    /// <summary>
    /// The highest level that all nodes support. A node that is down counts as 0, since it may return with another
    /// version.
    /// </summary>
    private int KnownByAll(TimeSpan now)
    {
        var used =
            Groups.Values.SelectMany(group => group.Descriptor.Replicas).Select(replica => replica.Node).ToHashSet();
        int known = FeatureLevel.Highest.Number;
        foreach (NodeEntry node in _nodes.Values)
        {
            if (node.Row.Intent == NodeIntent.Removed && !used.Contains(node.Row.Name)) continue;
            if (_faults.Has(FaultPoint.LevelRisesTooEarly) && node.Level == 0) continue;
            known = Math.Min(known, UnheardFor(node, now) < _options.SuspectAfter ? node.Level : 0);
        }
        return known;
    }
}
