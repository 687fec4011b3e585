using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Chaos;

/// <summary>How the clients of a run behave.</summary>
public static class ClientOptions
{
    /// <summary>
    /// Every second client has a short timeout, so that some outcomes stay unknown. The other clients wait for the next
    /// leader.
    /// </summary>
    public static KvClientOptions Of(int client) =>
        client % 2 == 0 ? new KvClientOptions() : new KvClientOptions { Timeout = TimeSpan.FromMilliseconds(600) };
}
