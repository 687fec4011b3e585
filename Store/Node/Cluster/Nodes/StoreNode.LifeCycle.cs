using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>What a host asks while its platform starts and stops it; see <see cref="SelfRepairOptions"/>.</content>
internal sealed partial class StoreNode : IFormationHost
{
    /// <summary>
    /// Why no other node should be stopped yet: groups lack replicas that this node is about to get. Null if they do
    /// not, and from then on for as long as the node runs.
    /// </summary>
    public string? WhyNotFilled => _control?.LifeCycle?.WhyNotFilled;

    /// <summary>Names the groups that lack a replica, and what the cluster waits for; null if none does.</summary>
    public string? WhyNotRedundant => _control?.LifeCycle?.WhyNotRedundant;

    /// <summary>Why the cluster has not admitted this node yet, as a member has told it; null if none has.</summary>
    public string? WhyNotAdmitted => _formation.WhyNotAdmitted;

    /// <summary>Why this node cannot start: the cluster went on without its directory while it was away. Else null.
    /// </summary>
    public string? WhyReplaced => _formation.IsReplaced || (IsDismissed && _control is { Agent.WasAnswered: false })
        ? $"{Name} was removed from its cluster or replaced, so its data directory is out of date. Start it with an " +
            "empty data directory."
        : null;

    /// <summary>Whether a replica runs and knows a leader, and a majority of its group's voters is up.</summary>
    internal bool HasWorkingLeader(Replica? replica) =>
        replica is { StopReason: null, Leader: not null } && replica.Descriptor.HasMajority(IsUp);

    /// <summary>False for the nodes that the log and <c>raft.down_nodes</c> call down.</summary>
    private bool IsUp(NodeName node) => node == Name || _options.Controller is not { } controller
        || Liveness.PeekUnheardFor(node) < controller.Placement.SuspectAfter;

    TimeSpan IFormationHost.Now => Now;

    bool IFormationHost.MayForm => _options.MayForm?.Invoke() != false || Faults.Has(FaultPoint.EmptyNodeFormsAnew);

    IEnumerable<NodeName> IFormationHost.Contacts => _options.Contacts?.Invoke() ?? [];

    /// <summary>
    /// Tells the cluster that this node is about to stop, and waits until its groups keep their majorities without it.
    /// The node must go on running meanwhile, and cannot take this back. Returns at once if waiting cannot help.
    /// </summary>
    /// <param name="cancellationToken">Ends the wait like <paramref name="limit"/>, without an exception.</param>
    /// <returns>What the node leaves behind if it stops now; null if nothing is known to be at risk.</returns>
    public Task<string?> AgreeToStopAsync(TimeSpan limit, CancellationToken cancellationToken = default) =>
        _control?.LifeCycle?.AgreeToStopAsync(limit, _options.Time, cancellationToken)
        ?? Task.FromResult<string?>(null);

    /// <summary>Always false without a controller, since nodes cannot be replaced then.</summary>
    bool? IFormationHost.MayReturnEmpty(FormationNode returning) => _options.Controller switch
    {
        null => false,
        { SelfRepair.RefillsEmptyDisks: true } => true,
        _ => _control?.Returning.WasReplaced(returning, Now),
    };

    string? IFormationHost.WhyNotAdmitted(FormationNode joining) => _control switch
    {
        null => null,
        { Agent.Controller: null } when Now > _options.Controller!.Placement.SuspectAfter =>
            "the cluster has no controller, which admits nodes: g0 needs a majority of " +
            $"{string.Join(", ", _control.KnownMeta.Replicas.Select(replica => replica.Node))}.",
        _ => _control.Controller.WhyNotAdmitted(joining),
    };

    void IFormationHost.IfKnowsOtherDisk(FormationNode node, Action action) => _control?.Start(async () =>
    {
        if (await _control.Controller.KnowsOtherDiskAsync(node)) action();
    });

    /// <inheritdoc cref="ClusterRecord.RecordFilledAsync"/>
    internal Task RecordFilledAsync() => _cluster.RecordFilledAsync();
}
