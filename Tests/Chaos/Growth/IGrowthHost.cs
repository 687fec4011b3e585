using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Growth;

/// <summary>A cluster that starts with three nodes, and to which more nodes can be added.</summary>
public interface IGrowthHost : IAsyncDisposable
{
    IClusterAdministration Administration { get; }

    /// <summary>Lets the shell add nodes; null if this host cannot add nodes through the shell.</summary>
    INodeControl? Nodes { get; }

    /// <summary>Starts the first three nodes, and returns when they serve.</summary>
    Task StartAsync(Action<string> say, CancellationToken cancellation);

    /// <summary>A client with sessions of its own.</summary>
    IKeyValueStore StoreOf(int client);

    /// <summary>Adds a node, on a host that cannot add nodes through the shell.</summary>
    Task AddNodeAsync(Action<string> say, CancellationToken cancellation);
}
