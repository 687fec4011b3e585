using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Simulator;

/// <content>Counts the splits, merges and elections that happen while transactions are open.</content>
internal sealed partial class InvariantChecker
{
    public Situations Situations { get; } = new();

    private void CountIfLocked(GroupStateSnapshot? state, string situation)
    {
        if (state is not null && state.Transactions.All.OfType<PreparedPart>().Any()) Situations.Count(situation);
    }

    private void CountIfDeciding(GroupRecord elected)
    {
        if (elected.Leaders.Count < 2 || elected.Group == GroupId.Meta || elected.Descriptor is not { } range) return;
        bool decides = cluster.Nodes.Values.SelectMany(node => node.Replicas)
            .Where(replica => replica.Group != elected.Group && replica.Status.Role == "leader")
            .SelectMany(leader => leader.State.Transactions.Snapshot().All.OfType<PreparedPart>())
            .Any(part => range.Contains(TransactionStep.Of(part.Prepare).Key));
        if (decides) Situations.Count(Situations.DeciderLostLeader);
    }
}
