namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells how long ago a store was restored or promoted. Locks and leases are not restored, but their holders may still
/// run. Invariant: the store grants none until the time of such a lease has passed since then.
/// </summary>
/// <remarks>The time comes from a row's time to live, so no wall clock matters.</remarks>
internal static class RestoreEnd
{
    /// <summary>The longest lease of a lock.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromDays(1);

    private static readonly byte[] s_key = [.. StoreRecords.Prefix, .. "ended"u8];

    /// <summary>Commit this before the store serves, and not before the earlier store has stopped.</summary>
    public static StoreTransaction Record(StoreTransaction write) =>
        write.UseReserve().Put(s_key, "1"u8.ToArray(), Life);

    /// <summary>How much longer a holder of the earlier store may rely on a lease; zero if none may.</summary>
    public static async Task<TimeSpan> FindWaitAsync(IKeyValueStore store, TimeSpan lease, CancellationToken token) =>
        await store.ReadAsync(s_key, default, token) is { TimeLeft: { } left } && lease > Life - left
            ? lease - (Life - left)
            : TimeSpan.Zero;
}
