using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A group and its leader's last report.</summary>
internal sealed class GroupEntry(GroupDescriptor descriptor)
{
    public GroupDescriptor Descriptor { get; set; } = descriptor;

    /// <summary>Null while no leader reports.</summary>
    public NodeName? Leader { get; set; }

    public GroupReport? Report { get; set; }

    public TimeSpan ReportedAt { get; set; }

    /// <summary>Null unless the last reports have shown no key.</summary>
    public TimeSpan? EmptySince { get; set; }

    public LoadHistory Load { get; } = new();

    /// <summary>
    /// The learner that the controller deals with first, and when it was first seen. The id is None if the group has no
    /// learner.
    /// </summary>
    public (ReplicaId Id, TimeSpan Since) Learner { get; set; }

    /// <summary>The node of the last learner that the controller gave up on; null if there was none.</summary>
    public NodeName? GaveUpOn { get; set; }

    /// <summary>When a split of the present range was first ordered.</summary>
    public TimeSpan? SplitOrderedAt { get; set; }

    public PlannedMove? Move { get; set; }

    /// <summary>When its range or its replicas changed last, as far as this controller has heard.</summary>
    public TimeSpan ChangedAt { get; set; }
}
