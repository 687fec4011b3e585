using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A node and its last report.</summary>
internal sealed class NodeEntry(NodeRow row, TimeSpan now)
{
    public NodeRow Row { get; set; } = row;

    /// <summary>
    /// When the node last reported. Until its first report, this is the time at which the controller started or the
    /// node joined.
    /// </summary>
    public TimeSpan HeardAt { get; set; } = now;

    /// <summary>When the current controller admitted the node with a new disk; null if it has not.</summary>
    public TimeSpan? ReturnedAt { get; set; }

    /// <summary>Whether nothing has come from the node since it was admitted with a new disk.</summary>
    public bool IsUnheardSinceReturn => HeardAt == ReturnedAt;

    /// <summary>Whether the node has reported to the current controller.</summary>
    public bool HasReported { get; set; }

    public ulong Boot { get; set; }

    public ulong Number { get; set; }

    /// <summary>Whether the controller has a full report from the node, and every report since.</summary>
    public bool IsComplete { get; set; }

    /// <summary>The groups of the last report's <see cref="NodeReport.Unready"/> replicas.</summary>
    public HashSet<GroupId> Unready { get; set; } = [];

    public MapRevision Map { get; set; }

    /// <summary>The roll call for the node's present notice; null if none has begun.</summary>
    public RollCall? RollCall { get; set; }

    /// <summary>The highest <see cref="FeatureLevel"/> that the node supports.</summary>
    public int Level { get; set; }

    /// <inheritdoc cref="NodeReport.Engine"/>
    public StoreEngine? Engine { get; set; }
}
