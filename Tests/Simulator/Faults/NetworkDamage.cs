using Orleans.Raft.Core;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Cuts and degrades the network, and remembers how to undo that.</summary>
internal sealed class NetworkDamage(StoreCluster cluster, SimulationTrace trace)
{
    private readonly NetworkFaults _calmNetwork = cluster.Network.Faults;
    private readonly double _calmClientLoss = cluster.ClientLoss;

    // The number of active faults that cut each direction of a link. The direction works again when the last of them
    // ends.
    private readonly Dictionary<(NodeName From, NodeName To), int> _cuts = [];

    public void Worsen(FaultKind kind, double share, Random random)
    {
        NetworkFaults faults = cluster.Network.Faults;
        switch (kind)
        {
            case FaultKind.Loss:
                cluster.Network.Faults = faults with { Loss = share };
                cluster.ClientLoss = share / 2;
                break;
            case FaultKind.Duplication: cluster.Network.Faults = faults with { Duplication = share }; break;
            default:
                cluster.Network.Faults = faults with
                {
                    LongTail = share / 2,
                    LongTailMost = TimeSpan.FromMilliseconds(random.Next(100, 3000)),
                };
                break;
        }
    }

    public void Ease(FaultKind kind)
    {
        NetworkFaults faults = cluster.Network.Faults;
        cluster.Network.Faults = kind switch
        {
            FaultKind.Loss => faults with { Loss = _calmNetwork.Loss },
            FaultKind.Duplication => faults with { Duplication = _calmNetwork.Duplication },
            _ => faults with { LongTail = _calmNetwork.LongTail, LongTailMost = _calmNetwork.LongTailMost },
        };
        if (kind == FaultKind.Loss) cluster.ClientLoss = _calmClientLoss;
    }

    public void CutAll((NodeName From, NodeName To)[] directions)
    {
        foreach ((NodeName from, NodeName to) in directions)
        {
            _cuts[(from, to)] = _cuts.GetValueOrDefault((from, to)) + 1;
            cluster.Network.Cut(from, to);
        }
    }

    public void MendAll((NodeName From, NodeName To)[] directions)
    {
        foreach ((NodeName from, NodeName to) in directions)
            if (--_cuts[(from, to)] == 0) cluster.Network.Mend(from, to);
        trace.Note($"mended: {string.Join(' ', directions.Select(d => d.From).Distinct())} to "
            + $"{string.Join(' ', directions.Select(d => d.To).Distinct())}");
    }
}
