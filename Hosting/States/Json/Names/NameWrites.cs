using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Writes the rows that describe classes and enums.</summary>
internal static class NameWrites
{
    /// <returns>False if the caller must read the row again.</returns>
    public static async Task<bool> TryPutAsync(
        this IKeyValueStore store, byte[] key, byte[] row, long version, CancellationToken token)
    {
        try
        {
            return (await store.Transaction().RequireVersion(key, version).Put(key, row).UseReserve()
                .CommitAsync(token)).Committed;
        }
        catch (OutcomeUnknownException)
        {
            // The next read shows the outcome.
            return false;
        }
    }
}
