namespace Orleans.Raft.KeyValue;

/// <content>The client's support for backups, restores and checks.</content>
public sealed partial class KvClient
{
    internal TimeProvider Time => _time;

    internal ulong NextRandom()
    {
        lock (_lock) return _random.Next();
    }

    /// <summary>Loads fresh routes, and checks that all nodes support maintenance requests.</summary>
    internal async Task PrepareMaintenanceAsync(string what, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        await LoadRoutesAsync(deadline, token);
        await RequireLevelAsync(what, deadline, token);
    }

    /// <summary>Loads fresh routes, and checks that all nodes support continuous backups.</summary>
    internal async Task PrepareShippingAsync(CancellationToken token)
    {
        await PrepareMaintenanceAsync("A continuous backup", token);
        await UseFormatsAsync(FeatureLevel.Shipping, "A continuous backup", token);
    }

    /// <exception cref="UpgradeNeededException">
    /// The cluster has not reached <see cref="FeatureLevel.Ranges"/>.
    /// </exception>
    internal Task RequireNewestLevelAsync(string what, CancellationToken token) =>
        PrepareRangeAsync(what, KeyRange.All, ColumnFamily.Default, token);
}
