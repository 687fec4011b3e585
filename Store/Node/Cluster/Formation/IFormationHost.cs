using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>What <see cref="ClusterFormation"/> needs to know from its node. Any thread may call it.</summary>
internal interface IFormationHost
{
    TimeSpan Now { get; }

    /// <summary>See <see cref="StoreNodeOptions.MayForm"/>.</summary>
    bool MayForm { get; }

    /// <summary>See <see cref="StoreNodeOptions.Contacts"/>.</summary>
    IEnumerable<NodeName> Contacts { get; }

    /// <summary>
    /// Whether a member may ask to join again with an empty disk. Null while the controller's answer is pending; the
    /// member will send another hello.
    /// </summary>
    bool? MayReturnEmpty(FormationNode returning);

    /// <summary>Why a node that asks to join must wait; null if this node knows no reason.</summary>
    string? WhyNotAdmitted(FormationNode joining);

    /// <summary>
    /// Runs the action later, if this node is the controller and has admitted another directory under that name.
    /// </summary>
    void IfKnowsOtherDisk(FormationNode node, Action action);
}
