namespace Orleans.Raft.Chaos;

/// <summary>How an Orleans client calls the store.</summary>
public enum Caller
{
    /// <summary><c>IKeyValueStore</c>.</summary>
    Store,

    /// <summary><c>IKvGrain</c>, with <c>AddOrleansRaftClient</c>.</summary>
    Package,

    /// <summary><c>IKvGrain</c>, with <c>AddKvGrainFailover</c>.</summary>
    Plain,

    /// <summary><c>IKvGrain</c>, with Orleans' defaults.</summary>
    Bare,
}
