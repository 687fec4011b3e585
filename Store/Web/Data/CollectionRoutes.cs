using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists grains' collections and their entries, without knowing their classes.</summary>
internal sealed class CollectionRoutes(StateNames names)
{
    private const int ListedJsonBytes = 64 << 10;

    private static readonly Parameter s_name = new("name", "The collection's name, if the type has several.");

    public Route[] All =>
    [
        Route.Get("/v1/collection-types", "Lists each grain type and collection name.", TypesAsync),
        Route.Get("/v1/collections", "Lists the grains of a type that have entries in a collection.", ListAsync,
            [.. StateLookup.OfKind.Where(IsOfGrain), s_name, Parameter.Limit, Parameter.After]),
        Route.Get("/v1/entries", "Lists the entries of a grain's collection, in the order of their keys.", EntriesAsync,
        [
            .. StateLookup.OfState.Where(IsOfGrain), s_name,
            new("reverse", "Whether the highest keys come first.", "boolean"), Parameter.Limit, Parameter.After,
        ]),
    ];

    private static bool IsOfGrain(Parameter parameter) => parameter.Name is not ("name" or "provider");

    private static async Task<CollectionKind> FindKindAsync(Call call, StateFilter filter) =>
        await new CollectionBrowser(call.Store).ListKindsAsync(filter.Service, filter.Type, filter.Name, call.Token)
            .ToArrayAsync(call.Token) switch
        {
            [var only] => only,
            [] => throw Refusal.NotFound("No grain has such a collection. GET /v1/collection-types lists them."),
            _ => throw Refusal.BadArgument("This fits several collections. Give the name or the service."),
        };

    private static async Task<Paged<CollectionRow>> TypesAsync(Call call) => new(await new CollectionBrowser(call.Store)
        .ListKindsAsync(service: null, type: null, name: null, call.Token).Take(10 * Limits.PageRows)
        .Select(kind => CollectionRow.Of(StateRow.Of(kind.Place), kind.Name)).ToListAsync(call.Token));

    private async Task<Paged<CollectionRow>> ListAsync(Call call)
    {
        CollectionKind kind = await FindKindAsync(call, StateLookup.FilterOf(call, key: null));
        return await call.PageAsync(new CollectionBrowser(call.Store).ListAsync(kind, call.After, call.Token)
            .Select(async (StoredCollection found, CancellationToken token) =>
            {
                var row = CollectionRow.Of(await names.OfAsync(found.Address.Place, token), kind.Name);
                return ((ReadOnlyMemory<byte>)found.Address.HeadKey, 0, row with { Count = found.Head.Count });
            }));
    }

    private static async Task<EntryList> EntriesAsync(Call call)
    {
        var span = EntrySpan.All(isDescending: call.Flag("reverse"));
        if (call.After is { } after) span = span.After(after);
        int limit = call.Limit;
        StateFilter filter = StateLookup.FilterOf(call, await StateLookup.KeyOfAsync(call));
        CollectionKind kind = await FindKindAsync(call, filter);
        var browser = new CollectionBrowser(call.Store);
        if (await browser.FindAsync(kind.Of(filter.Key!), call.Token) is not { } collection) return new([], Count: 0);

        Paged<ListedEntry> page = await call.PageAsync(browser.ReadAsync(collection, span, limit + 1, call.Token)
            .Select(entry =>
            {
                bool isListed = entry.Value.Length <= ListedJsonBytes && JsonText.IsJson(entry.Value.Span);
                string? json = isListed ? Wire.Text(entry.Value) : null;
                var row = new ListedEntry(KeyItems.Describe(entry.Key.Span), entry.Value.Length, json);
                return (entry.Key, sizeof(char) * (json?.Length ?? 0), row);
            }));
        return new(page.Rows, collection.Head.Count, page.Next);
    }

    /// <summary>A kind of collections, or one grain's. Its members mean what those of a state do.</summary>
    private sealed record CollectionRow(string Name, string Service, string? Type = null, string? TypeBase64 = null,
        string? Key = null, string? KeyBase64 = null, string? KeyKind = null, string? AppKey = null, long? Count = null)
    {
        public static CollectionRow Of(StateRow place, string name) => new(StateRow.NameOf(name), place.Service,
            place.Type, place.TypeBase64, place.Key, place.KeyBase64, place.KeyKind, place.AppKey);
    }

    /// <param name="Count">The number of all entries of the collection.</param>
    private sealed record EntryList(IReadOnlyList<ListedEntry> Rows, long Count, string? Next = null);

    /// <param name="Key">As JSON, with an array for a tuple.</param>
    /// <param name="Json">Missing unless the value is JSON of at most 64 KiB.</param>
    private sealed record ListedEntry(string Key, int Bytes, string? Json = null);
}
