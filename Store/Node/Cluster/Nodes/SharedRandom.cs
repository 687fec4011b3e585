using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>A node's seeded random numbers. Any thread may draw them, whatever locks it holds.</summary>
internal sealed class SharedRandom(ulong seed)
{
    private readonly Lock _lock = new();
    private SplitMix64 _random = new(seed);

    public ulong Next()
    {
        lock (_lock) return _random.Next();
    }

    public Guid NextGuid()
    {
        lock (_lock) return _random.NextGuid();
    }
}
