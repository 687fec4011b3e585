namespace Orleans.Raft.KeyValue;

/// <summary>
/// Tells how long ago a store was restored, promoted or recovered. The rows of locks and leases may be gone then, while
/// their holders still run. Invariant: the store grants none until the time of such a lease has passed since then.
/// </summary>
/// <remarks>The time comes from a row's time to live, so no wall clock matters.</remarks>
internal static class RestoreEnd
{
    private static readonly TimeSpan Life = StoreRecords.EndedLife;

    private static readonly byte[] s_key = [.. StoreRecords.EndedKey];

    /// <summary>Commit this before the store serves, and not before the earlier store has stopped.</summary>
    public static StoreTransaction Record(StoreTransaction write) =>
        write.UseReserve().Put(s_key, "1"u8.ToArray(), Life);

    /// <summary>How much longer a holder of the earlier store may rely on a lease; zero if none may.</summary>
    public static async Task<TimeSpan> FindWaitAsync(IKeyValueStore store, TimeSpan lease, CancellationToken token) =>
        await store.ReadAsync(s_key, default, token) is { TimeLeft: { } left } && lease > Life - left
            ? lease - (Life - left)
            : TimeSpan.Zero;
}
