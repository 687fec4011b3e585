using Orleans.Journaling;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Journaling;

/// <summary>Reads and changes one journal's row in the catalog.</summary>
internal sealed class CatalogEntry(IKeyValueStore store, RecordStore records, byte[] key, JournalId id)
{
    public byte[] Key => key;

    public async Task<bool> CreateAsync(IReadOnlyDictionary<string, string>? properties, CancellationToken token)
    {
        byte[] row = new CatalogRow(id.Value, "", CatalogRow.Check(properties)).Encode();
        return (await records.WriteAsync(key, row, default, token)).Applied;
    }

    public async Task<(CatalogRow? Row, IJournalMetadata? Metadata, long Version)> ReadAsync(CancellationToken token)
    {
        if (await store.ReadAsync(key, default, token) is not { } stored) return default;
        (CatalogRow row, IJournalMetadata metadata) = CatalogRow.Decode(key, stored.Value);
        return (row, metadata, stored.Version);
    }

    /// <returns>Null if the journal is missing or has another ETag.</returns>
    public async Task<IJournalMetadata?> UpdateAsync(
        IReadOnlyDictionary<string, string>? set, IEnumerable<string>? remove, string? expectedETag,
            CancellationToken token)
    {
        Dictionary<string, string> added = CatalogRow.Check(set);
        Dictionary<string, string> removed = CatalogRow.Check(remove?.Distinct().ToDictionary(name => name, _ => ""));
        if (removed.Keys.FirstOrDefault(added.ContainsKey) is { } both)
            throw new ArgumentException($"The property '{both}' cannot be both set and removed.", nameof(remove));
        while (await ReadAsync(token) is ({ } row, { } metadata, long version)
            && (expectedETag ?? metadata.ETag) == metadata.ETag)
        {
            int before = row.Properties.Count;
            foreach (string name in removed.Keys) row.Properties.Remove(name);
            bool changes = row.Properties.Count < before
                || added.Any(property => row.Properties.GetValueOrDefault(property.Key) != property.Value);
            if (!changes) return metadata;
            foreach ((string name, string value) in added) row.Properties[name] = value;
            long stamp = records.Runtime.NextRandom();
            if ((await records.WriteAsync(key, row.Encode(), new(version, HasChunks: false), token, stamp)).Applied)
                return row.Describe(stamp);
        }
        return null;
    }

    /// <summary>Plans to create the row, or to set its format; null if neither is needed.</summary>
    public async Task<WritePlan?> PlanFormatAsync(string formatKey, CancellationToken token)
    {
        (CatalogRow? row, _, long version) = await ReadAsync(token);
        if (row?.FormatKey == formatKey) return null;
        byte[] changed = new CatalogRow(id.Value, formatKey, row?.Properties ?? []).Encode();
        return new WritePlan().RequireVersion(key, version, Reason.Log)
            .Put(key, RecordHead.Inline(changed, records.Runtime.NextRandom()), Reason.Log);
    }
}
