using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.States;

/// <summary>Reads the rows that describe one service's types, and writes their histories.</summary>
internal sealed class TypeHistories(IKeyValueStore store, string service, StateJsonLog log)
{
    private string ClassPrefix => ProviderKeys.Prefix("classes", service);

    public async Task<SharedRows> ReadAllAsync(CancellationToken token)
    {
        string[] prefixes = [ClassPrefix, TypeRow.PrefixOf(service), TypeHistory.PrefixOf(service)];
        KeyValueEntry[][] rows = await Together.AllAsync(prefixes.Select(
            prefix => store.ScanAsync(KeyRange.Prefix(prefix), default, token).ToArrayAsync(token).AsTask()));

        var stored = new SharedRows(service);
        foreach (KeyValueEntry row in rows.SelectMany(some => some))
        {
            string key = ProviderKeys.Describe(row.Key);
            try
            {
                if (key.StartsWith(ClassPrefix, StringComparison.Ordinal)) ClassRow.Decode("", row.Key, row.Value);
                stored.Take(key, row.Value);
            }
            catch (InvalidDataException failure)
            {
                // A later release has written the row, and a rollback from it must not be refused.
                log.CannotSave(failure.Message);
            }
        }
        return stored;
    }

    public async Task<bool> HasStreamsAsync(CancellationToken token)
    {
        var streams = KeyRange.Prefix(ProviderKeys.Prefix("streams", service));
        return await store.ScanAsync(streams, new ScanOptions(Limit: 1) { KeysOnly = true }, token).AnyAsync(token);
    }

    /// <summary>A text that changes whenever one of these histories does.</summary>
    public async Task<string> ReadVersionsAsync(IEnumerable<TypeShape> shapes, CancellationToken token)
    {
        VersionedValue?[] rows =
            await Together.AllAsync(shapes.Select(shape => store.ReadAsync(KeyOf(shape.Key), default, token)));
        return string.Join(',', rows.Select(row => row?.Version));
    }

    /// <summary>Stores the next history, if the store still has the one that it was made from.</summary>
    /// <param name="before">Null if the type had no row under its present name.</param>
    /// <returns>False if the types must be compared again.</returns>
    public async Task<bool> TrySaveAsync(
        (StoredFormat, string) name, TypeHistory? before, TypeHistory next, CancellationToken token)
    {
        byte[] row = next.Encode();
        if (AreEqual(before, row)) return true;

        byte[] key = KeyOf(name);
        VersionedValue? read = await store.ReadAsync(key, default, token);
        TypeHistory? present;
        try
        {
            present = read is null ? null : TypeHistory.Decode(key, read.Value);
        }
        catch (InvalidDataException failure)
        {
            log.CannotSave(failure.Message);
            return true;
        }
        if (AreEqual(present, row)) return true;

        bool isUnchanged = present is null ? before is null : AreEqual(before, present.Encode());
        return isUnchanged && await store.TryPutAsync(key, row, read?.Version ?? 0, token);
    }

    private static bool AreEqual(TypeHistory? history, byte[] row) => history?.Encode().SequenceEqual(row) == true;

    private byte[] KeyOf((StoredFormat, string) name) =>
        ProviderKeys.Encode(TypeHistory.PrefixOf(service) + TypeHistory.PathOf(name));
}
