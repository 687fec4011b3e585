using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <content>Clients whose requests a test intercepts.</content>
internal sealed partial class StoreCluster
{
    /// <summary>A connection with routes of its own.</summary>
    public IStoreConnection Connect() => new ClientConnection(this);

    /// <summary>Creates a client with routes of its own, whose connection is wrapped.</summary>
    public KvClient CreateWrappedClient(Func<IStoreConnection, IStoreConnection> wrap) =>
        new(wrap(new ClientConnection(this)), Time, Scheduler, _options.Client, (ulong)_random.NextInt64());
}
