using Orleans.Raft.Core;

namespace Orleans.Raft.Simulator;

/// <content>Faults of the network.</content>
internal sealed partial class FaultInjector
{
    private bool Isolate(Fault fault, Random random)
    {
        NodeName victim = Pick(random);
        Note(fault, $"{victim} is cut off");
        CutWhile(fault, [.. BothWays([victim], _cluster.AllNames.ToArray())]);
        // A firewall may reset the connections. The node then looks killed, although it may still hold leases.
        if (random.Next(2) == 0) _cluster.CloseConnections(victim);
        return true;
    }

    private bool Partition(Fault fault, Random random)
    {
        NodeName[] names = Shuffled(random);
        int size = random.Next(1, names.Length);
        Note(fault, $"{string.Join(' ', names[..size])} | {string.Join(' ', names[size..])}");
        CutWhile(fault, [.. BothWays(names[..size], names[size..])]);
        return true;
    }

    private bool CutOneWay(Fault fault, Random random)
    {
        NodeName[] names = Shuffled(random);
        int ears = random.Next(1, names.Length);
        Note(fault, $"{names[0]} is not heard by {string.Join(' ', names[1..(ears + 1)])}");
        CutWhile(fault, [.. names[1..(ears + 1)].Select(to => (names[0], to))]);
        return true;
    }

    private bool CutLink(Fault fault, Random random)
    {
        NodeName[] names = Shuffled(random);
        Note(fault, $"{names[0]} and {names[1]} do not hear each other");
        CutWhile(fault, [.. BothWays([names[0]], [names[1]])]);
        return true;
    }

    private bool Swizzle(Fault fault, Random random)
    {
        NodeName[] cut = Shuffled(random), mended = Shuffled(random);
        int count = random.Next(2, cut.Length + 1);
        Note(fault, $"cut off one after the other: {string.Join(' ', cut[..count])}");
        TimeSpan step = fault.Lasting / count;
        for (int i = 0; i < count; i++)
        {
            NodeName victim = cut[i];
            (NodeName, NodeName)[] directions = [.. BothWays([victim], _cluster.AllNames.ToArray())];
            int back = Array.IndexOf(mended, victim);
            In(step * i, () => _network.CutAll(directions));
            In(fault.Lasting + step * back, () => _network.MendAll(directions));
        }
        return true;
    }

    private bool SlowLink(Fault fault, Random random)
    {
        NodeName[] names = Shuffled(random);
        TimeSpan most = TimeSpan.FromMilliseconds(random.Next(20, 600));
        NodeName[] ears = random.Next(2) == 0 ? names[1..] : names[1..2];
        Note(fault, $"{names[0]} to {string.Join(' ', ears)} takes up to {most.TotalMilliseconds:F0} ms");
        foreach (NodeName ear in ears) _cluster.Network.Slow(names[0], ear, most / 2, most);
        After(fault, () =>
        {
            foreach (NodeName ear in ears) _cluster.Network.Unslow(names[0], ear);
        });
        return true;
    }

    private bool WorsenNetwork(Fault fault, Random random)
    {
        double share = 0.05 + 0.35 * random.NextDouble();
        _network.Worsen(fault.Kind, share, random);
        Note(fault, $"of {share:P0} of the frames");
        After(fault, () => _network.Ease(fault.Kind));
        return true;
    }

    private void CutWhile(Fault fault, (NodeName From, NodeName To)[] directions) =>
        CutFor(fault.Lasting, directions);

    private void CutFor(TimeSpan lasting, (NodeName From, NodeName To)[] directions)
    {
        _network.CutAll(directions);
        In(lasting, () => _network.MendAll(directions));
    }

    private static IEnumerable<(NodeName From, NodeName To)> BothWays(
        IReadOnlyList<NodeName> some, IReadOnlyList<NodeName> others)
    {
        foreach (NodeName one in some)
        {
            foreach (NodeName other in others)
            {
                if (one == other) continue;
                yield return (one, other);
                yield return (other, one);
            }
        }
    }
}
