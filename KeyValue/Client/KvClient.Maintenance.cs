namespace Orleans.Raft.KeyValue;

/// <content>What backups, restores and checks need from their client.</content>
public sealed partial class KvClient
{
    internal TimeProvider Time => _time;

    internal ulong NextRandom()
    {
        lock (_lock) return _random.Next();
    }

    /// <summary>Loads fresh routes, and makes sure that all nodes know the requests of maintenance.</summary>
    internal async Task PrepareMaintenanceAsync(string what, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        await LoadRoutesAsync(deadline, token);
        await RequireLevelAsync(what, deadline, token);
    }
}
