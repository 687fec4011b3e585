using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Raises the cluster's <see cref="FeatureLevel"/> and announces it. Used under the controller's lock.</summary>
internal sealed class LevelKeeper(IControlNode node, ILogger logger)
{
    private int _told = -1;
    private bool _hasLoggedHold;

    public Func<DateTimeOffset> UtcNow { get; init; } = () => DateTimeOffset.UnixEpoch;

    public void Raise(MetaRegistry registry, int wanted = FeatureLevel.Floor)
    {
        // A new cluster has never run another version, so its first level is no news.
        bool isNew = registry.Level == 0;
        bool hasRisen = registry.RaiseLevel(node.Now, wanted);
        if (hasRisen && !isNew) ControlLog.LevelRises(logger, node.Name, FeatureLevel.Of(registry.Level).Program);
        if (_hasLoggedHold || !registry.IsHeld(node.Now, FeatureLevel.Highest.Number)) return;
        _hasLoggedHold = true;
        string formats = registry.DescribeFormats(node.Now);
        ControlLog.FormatsHeld(logger, node.Name, FeatureLevel.Highest.Program, formats);
    }

    /// <summary>Announces a new level to all nodes as soon as it is durable, because clients are waiting for it.</summary>
    public void Tell(MetaRegistry? registry, SortedDictionary<NodeName, List<Decision>> orders)
    {
        if (registry is null || registry.LevelToTell(node.Now) is var level && level == _told) return;
        _told = level;
        if (level <= 0) return;
        foreach (NodeName name in registry.Nodes.Keys) orders.TryAdd(name, []);
    }

    /// <summary>Call this when the controller resigns.</summary>
    public void Reset() => (_told, _hasLoggedHold) = (-1, false);
}
