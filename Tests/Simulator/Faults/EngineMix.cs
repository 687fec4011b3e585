using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>Draws the nodes' engines and the delays of their work, apart from the run's other random numbers.</summary>
internal sealed class EngineMix(SimulationOptions options)
{
    private readonly Random _random = new(unchecked((int)(options.Seed ^ 0xe291)));
    private readonly Dictionary<NodeName, StoreEngine> _engines = [];

    /// <summary>From room for a few rows to room for all.</summary>
    public long RowCacheBytes { get; } = 1L << (10 + (3 * (int)(options.Seed % 5)));

    /// <summary>Two of three nodes begin on disk, and every fourth restart converts.</summary>
    public StoreEngine? Draw(NodeName node)
    {
        if (options.EngineUsed != EngineLayout.Mixed) return options.EngineUsed == EngineLayout.Disk ? StoreEngine.Disk : StoreEngine.Memory;
        bool isKnown = _engines.TryGetValue(node, out StoreEngine engine);
        if (!isKnown) engine = _random.Next(3) == 0 ? StoreEngine.Memory : StoreEngine.Disk;
        else if (_random.Next(4) == 0) engine = engine == StoreEngine.Disk ? StoreEngine.Memory : StoreEngine.Disk;
        return _engines[node] = engine;
    }

    /// <summary>Most work takes no time, some a few milliseconds, and a little stalls beyond an election timeout.
    /// </summary>
    public Task WaitAsync(VirtualTime time) => _random.Next(1000) switch
    {
        < 700 => Task.CompletedTask,
        < 990 => time.AfterAsync(TimeSpan.FromMilliseconds(3 * _random.NextDouble())),
        < 999 => time.AfterAsync(TimeSpan.FromMilliseconds(100 * _random.NextDouble())),
        _ => time.AfterAsync(TimeSpan.FromMilliseconds(1200 * _random.NextDouble())),
    };
}
