using System.Text;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Tells by the keys alone which data the store has.</summary>
internal sealed class StoredData(IKeyValueStore store, Consistency consistency)
{
    public async Task<bool> HasAsync(DeclaredKind declared)
    {
        StateKind kind = declared.Kind;
        string prefix = $"{ProviderKeys.Root}{declared.Folder}/{kind.Service}/"
            + (declared.Folder == DeclaredKind.Reminders ? "" : $"{kind.Provider}/");
        if (declared.IsProvider) return await HasKeyAsync(prefix);
        string type = declared.Names.Type;
        // The stored types of a generic class continue with their arguments.
        string? generic = type.Contains('`') ? ProviderKeys.StartOf($"{type}[") : null;
        switch (declared.Folder)
        {
            case DeclaredKind.Grains when generic is null:
                return await HasStatesAsync(kind);
            case DeclaredKind.Grains:
                return await (await ListAsync(prefix, generic)).ToAsyncEnumerable()
                    .AnyAsync(async (parts, _) => await HasStatesAsync(kind with { Type = parts[0] }));
            case DeclaredKind.Entries or DeclaredKind.EntryKeys:
                return await HasCollectionsAsync(kind, generic);
            case DeclaredKind.Journals:
                // A journal's id is the text of its grain's id.
                string id = Encoding.UTF8.GetString(Encoding.Latin1.GetBytes(type)) + (generic is null ? '/' : '[');
                return await HasKeyAsync($"{prefix}content/{ProviderKeys.StartOf(id)}");
            default:
                // These keys continue with HASH/TYPE/KEY/NAME, so the scan may read all of them.
                var keys = new ScanOptions(Consistency: consistency) { KeysOnly = true };
                return await store.ScanAsync(KeyRange.Prefix(prefix), keys).AnyAsync(row =>
                    ProviderKeys.Describe(row.Key[prefix.Length..]).Split('/') is [_, var stored, _, var name, ..]
                    && (generic is null ? stored == kind.Type : stored.StartsWith(generic, StringComparison.Ordinal))
                    && (kind.Name == "" || name == kind.Name));
        }
    }

    public async Task<bool> HasKeyAsync(string prefix) => await FindKeyAsync(KeyRange.Prefix(prefix)) is not null;

    /// <summary>Reads the first key of each folder below a prefix, and returns its parts after that prefix.</summary>
    /// <param name="start">Only the folders whose names begin with it are read.</param>
    public async Task<List<string[]>> ListAsync(string prefix, string start = "")
    {
        List<string[]> found = [];
        for (var rest = KeyRange.Prefix(prefix + start); await FindKeyAsync(rest) is { } key;)
        {
            int slash = key.Span[prefix.Length..].IndexOf((byte)'/');
            if (slash >= 0) found.Add(ProviderKeys.Describe(key[prefix.Length..]).Split('/'));
            ReadOnlyMemory<byte> folder = key[..(prefix.Length + slash + 1)];
            rest = rest with { Start = slash < 0 ? KeyRange.NextKey(key.Span) : KeyRange.Prefix(folder).End };
        }
        return found;
    }

    /// <summary>Only the confirming search tells states from the rows that lie beside them.</summary>
    private async Task<bool> HasStatesAsync(StateKind kind) => consistency == Consistency.Stale
        ? await HasKeyAsync(kind.Prefix)
        : await new StateBrowser(store).ScanAsync(kind.Prefix, keysOnly: true, after: null, default).AnyAsync();

    /// <summary>Only the confirming search tells whether a collection that has its place also has entries.</summary>
    /// <param name="generic">What the stored types of a generic class begin with; null for any other class.</param>
    private async Task<bool> HasCollectionsAsync(StateKind kind, string? generic)
    {
        string places = $"{CollectionPlaces.Root}{kind.Service}/{generic ?? $"{kind.Type}/"}";
        if (consistency == Consistency.Stale)
        {
            return await store.ScanAsync(KeyRange.Prefix(places), new(Consistency: consistency) { KeysOnly = true })
                .AnyAsync(row => ProviderKeys.Describe(row.Key).Split('/')[^1] == kind.Name);
        }
        var browser = new CollectionBrowser(store);
        return await browser.ListKindsAsync(kind.Service, generic is null ? kind.Type : null, kind.Name, default)
            .Where(stored => stored.Place.Type.StartsWith(generic ?? "", StringComparison.Ordinal))
            .SelectMany(stored => browser.ListAsync(stored, after: null, default)).AnyAsync();
    }

    private async Task<ReadOnlyMemory<byte>?> FindKeyAsync(KeyRange range)
    {
        var first = new ScanOptions(Consistency: consistency, Limit: 1) { KeysOnly = true };
        await foreach (KeyValueEntry row in store.ScanAsync(range, first)) return row.Key;
        return null;
    }
}
