using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Testing;

/// <summary>Prepares a store that several tests use one after the other.</summary>
public static class StoreEmptying
{
    /// <summary>Deletes the rows of all column families.</summary>
    public static async Task EmptyAsync(this IKeyValueStore store)
    {
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
        {
            var deletions = new List<Task>();
            await foreach (KeyValueEntry row in store.ScanAsync(default, default, new ScanOptions(family)))
                deletions.Add(store.DeleteAsync(row.Key, family));
            await Task.WhenAll(deletions);
        }
    }
}
