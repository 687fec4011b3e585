namespace Orleans.Raft.KeyValue;

/// <content>The client's support for backups, restores and checks.</content>
public sealed partial class KvClient
{
    internal TimeProvider Time => _time;

    internal ulong NextRandom()
    {
        lock (_lock) return _random.Next();
    }

    /// <summary>Asks the cluster for its routes, even if this client has some.</summary>
    internal Task ReloadRoutesAsync(CancellationToken token) => LoadRoutesAsync(NextDeadline(), token);
}
