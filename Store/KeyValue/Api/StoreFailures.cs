namespace Orleans.Raft.KeyValue;

internal static class StoreFailures
{
    /// <summary>Whether the store was unavailable or full, or did not answer. A write may have been applied.</summary>
    public static bool IsStoreOutage(this Exception failure) => failure is UnavailableException or OutcomeUnknownException;
}
