using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The generations that clears have ended, and whose rows are still stored. Any number of silos may delete them at
/// once, and at any later time.
/// </summary>
/// <remarks>Each has a row with the key <c>SERVICE/TYPE/KEY/NAME/GENERATION</c>, which names its prefix.</remarks>
internal sealed class ClearedEntries(IKeyValueStore store, string service)
{
    public const string Root = CollectionAddress.Root + "cleared/";

    private const int AtOnce = 16;

    public KeyRange All => KeyRange.Prefix($"{Root}{service}/");

    /// <summary>Adds a generation to the commit that ends it.</summary>
    public static void Add(WritePlan plan, CollectionAddress collection, Generation generation)
    {
        StateAddress place = collection.Place;
        string key = $"{Root}{place.Kind.Service}/{place.Kind.Type}/{place.Key}/{collection.Name}/{generation}";
        plan.Put(ProviderKeys.Encode(key), Encode(collection.PrefixOf(generation)), Reason.Collection);
    }

    public static byte[] Encode(byte[] prefix) => RowFormat.Write(writer => writer.WriteRun(prefix));

    /// <returns>The prefix of one generation, and never a shorter one.</returns>
    public static byte[] Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        byte[] prefix = RowFormat.Read(key, row, RowFormat.ReadRun);
        return CollectionAddress.ParseEntry(prefix)?.PrefixLength == prefix.Length
            ? prefix
            : throw RowFormat.Unreadable(key);
    }

    /// <param name="type">As a part of a key. So is <paramref name="key"/>.</param>
    public KeyRange OfGrain(string type, string key) => KeyRange.Prefix($"{Root}{service}/{type}/{key}/");

    /// <summary>Its read is stale, so it wakes no idle group.</summary>
    public ValueTask<bool> HasAnyAsync(CancellationToken token) =>
        store.ScanAsync(All, new(Consistency: Consistency.Stale, Limit: 1) { KeysOnly = true }, token).AnyAsync(token);

    /// <param name="generations"><see cref="All"/>, or those of one grain.</param>
    public async Task DeleteAsync(KeyRange generations, CancellationToken token)
    {
        InvalidDataException? unreadable = null;
        await Together.ForEachAsync(store.ScanAsync(generations, default, token), AtOnce, async row =>
        {
            try
            {
                await store.DeleteRangeAsync(
                    KeyRange.Prefix(Decode(row.Key, row.Value)), CollectionAddress.Family, token);
                await store.DeleteAsync(row.Key, default, token);
            }
            catch (InvalidDataException failure)
            {
                unreadable ??= failure;
            }
        }, token);
        // Thrown last, so that one bad row does not keep the other generations.
        if (unreadable is not null) throw unreadable;
    }
}
