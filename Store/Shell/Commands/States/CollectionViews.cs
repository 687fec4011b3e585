using System.Text;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Shell;

/// <summary>The verbs of <see cref="StateCommand"/> that show grains' collections.</summary>
internal sealed class CollectionViews(ShellContext context, CommandArguments arguments, CancellationToken token)
{
    private readonly CollectionBrowser _collections = new(context.Store);
    private readonly KeySpelling _keys = new(context, arguments, token);

    private JsonResult? Json => context.Output.Json;

    private long Limit => arguments.Integer("limit", 1, int.MaxValue - 1, absent: long.MaxValue);

    public async Task ListAsync()
    {
        long limit = Limit, count = 0;
        byte[]? key = arguments.Count > 2 ? await _keys.ReadKeyAsync(changes: false) : null;
        StateFilter filter = StateWords.FilterOf(arguments, key, arguments.Count);
        IAsyncEnumerable<CollectionKind> kinds = _collections.ListKindsAsync(filter.Service, filter.Type, null, token);
        if (filter.Type is null)
        {
            PrintKinds(await kinds.Take((int)Math.Min(limit, int.MaxValue)).ToArrayAsync(token));
            return;
        }
        Json?.BeginList("collections");
        await foreach (StoredCollection collection in filter.Key is null
            ? kinds.SelectMany(kind => _collections.ListAsync(kind, after: null, token))
            : _collections.ListOfGrainAsync(filter.Service, filter.Type, filter.Key, name: null, token))
        {
            await PrintAsync(collection);
            if (++count == limit) break;
        }
        context.Output.EndList($"({count} rows)");
    }

    public async Task ListEntriesAsync()
    {
        long limit = Limit, count = 0;
        var span = EntrySpan.All(isDescending: arguments.Has("reverse"));
        StoredCollection? collection = await FindAsync();
        if (collection is not null && arguments.Option("after") is { } cursor)
            span = span.After(KeyOf(collection, cursor));
        IAsyncEnumerable<StoredEntry> entries = collection is not null
            ? _collections.ReadAsync(collection, span, limit == long.MaxValue ? 0 : (int)limit + 1, token)
            : AsyncEnumerable.Empty<StoredEntry>();
        ReadOnlyMemory<byte> last = default;
        string? next = null;
        Json?.BeginList("entries");
        await foreach (StoredEntry entry in entries)
        {
            if (count == limit)
            {
                next = EntryCursor.Encode(collection!.Address.Name, last.Span);
                break;
            }
            Print(entry);
            (count, last) = (count + 1, entry.Key);
            await context.Output.FlushIfFullAsync();
        }
        context.Output.EndList(next is null ? $"({count} rows)" : $"({count} rows; continue with --after {next})");
        Json?.Text("next", next);
    }

    private static byte[] KeyOf(StoredCollection collection, Word cursor) =>
        EntryCursor.Decode(collection.Address.Name, cursor.ToText("--after"))
        ?? throw new ShellException("BadOption", "--after needs the cursor that the previous page has printed");

    /// <returns>Null if the collection is empty.</returns>
    private async Task<StoredCollection?> FindAsync()
    {
        StateFilter filter = StateWords.FilterOf(arguments, await _keys.ReadKeyAsync(changes: false), arguments.Count);
        CollectionKind[] kinds =
            await _collections.ListKindsAsync(filter.Service, filter.Type, filter.Name, token).ToArrayAsync(token);
        return kinds switch
        {
            [var only] => await _collections.FindAsync(only.Of(filter.Key!), token),
            [] => throw new ShellException(
                "BadArgument", "no grain has such a collection; state collections lists them"),
            _ => throw new ShellException("BadArgument", "this fits several collections; give the NAME or --service: "
                + string.Join(", ", kinds.Select(Describe))),
        };
    }

    private static string Describe(CollectionKind kind) => $"type={StateWords.Id(kind.Place.Type)} "
        + $"name={StateWords.Name(kind.Name)} service={StateWords.Name(kind.Place.Service)}";

    private void PrintKinds(CollectionKind[] kinds)
    {
        if (Json is { } json)
        {
            json.List("types", kinds, kind => json.Bytes("type", StateWords.IdBytes(kind.Place.Type))
                .Text("name", StateWords.TextOf(kind.Name)).Text("service", StateWords.TextOf(kind.Place.Service)));
            return;
        }
        foreach (CollectionKind kind in kinds) context.Output.Line(Describe(kind));
        context.Output.Line($"({kinds.Length} rows)");
    }

    private async Task PrintAsync(StoredCollection collection)
    {
        (StateAddress place, string name) = collection.Address;
        byte[]? whole = await _keys.FindKeyAsync(place);
        byte[] key = whole ?? ProviderKeys.Encode(place.Key);
        if (Json is { } json)
        {
            json.BeginItem().Bytes("key", key).Flag("shortened", whole is null).Text("name", StateWords.TextOf(name))
                .Number("count", collection.Head.Count).Text("service", StateWords.TextOf(place.Kind.Service)).End();
        }
        else
        {
            context.Output.Line($"key={Fields.Of(key)} name={StateWords.Name(name)} count={collection.Head.Count} "
                + $"service={StateWords.Name(place.Kind.Service)}");
        }
        await context.Output.FlushIfFullAsync();
    }

    private void Print(StoredEntry entry)
    {
        string key = KeyItems.Describe(entry.Key.Span);
        ReadOnlySpan<byte> value = entry.Value.Span;
        bool isJson = JsonText.IsJson(value);
        if (Json is not { } json)
        {
            string shown = isJson ? Encoding.UTF8.GetString(value) : $"(binary, {value.Length} bytes)";
            context.Output.Text($"{key} {shown}");
            return;
        }
        json.BeginItem().Nested("key", Encoding.UTF8.GetBytes(key));
        if (isJson) json.Nested("value", value);
        else json.Bytes("bytes", value);
        json.End();
    }
}
