using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>A pre-vote that has arrived before its replica was open. Raft allows any message to be delayed.</summary>
internal sealed record EarlyPreVote(NodeName Sender, MessageAddress Address, PreVote Message)
{
    public void DeliverTo(Replica replica)
    {
        if (replica.Id == Address.To) replica.Deliver(Address.From, Sender, Message);
    }
}
