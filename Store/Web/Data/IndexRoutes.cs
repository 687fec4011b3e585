using System.Text.Json;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists the indexes of states, and has a silo query them.</summary>
internal sealed class IndexRoutes(Backend backend, StateNames names)
{
    private const string Values = "JSON: a string, number or boolean, an array for a tuple, or an object with one "
        + "member `date`, `time` or `guid`. A string also stands for a date, a time, a GUID or an enum's name.";

    private static readonly Parameter[] OfSearch =
    [
        new("index", "The index's name."), new("class", "The states' class, if several indexes have the name."),
        new("service", "The service id."), new("equals", $"The value, or the start of a tuple. {Values}"),
        new("from", "The least value."), new("before", "The first value that is left out."),
    ];

    public Route[] All =>
    [
        Route.Get("/v1/indexes", "Lists the indexes.", ListAsync),
        Route.Get("/v1/query", "Finds states by an index, in the order of its values.", QueryAsync,
            [.. OfSearch, new("reverse", "Whether the highest values come first.", "boolean"), Parameter.Limit, Parameter.After]),
        Route.Get("/v1/query-count", "Counts the matches in an index, without reading states.", CountAsync, OfSearch),
    ];

    public static object? Parse(string name, byte[]? json)
    {
        try
        {
            if (json is null) return null;
            return JsonIndexValue.ValueOf(JsonElement.Parse(json, new() { MaxDepth = Limits.JsonDepth }))
                ?? throw new FormatException();
        }
        catch (Exception failure) when (failure is JsonException or FormatException or InvalidOperationException)
        {
            throw Refusal.BadArgument($"{name} must be {Values} A string needs its quotes.");
        }
    }

    private static Refusal NoSilo() => new(409, "Refused", "This needs a running silo that has the index.");

    private static IndexSearch SearchOf(Call call)
    {
        var search = new IndexSearch(Parse("equals", call.Bytes("equals")), Parse("from", call.Bytes("from")),
            Parse("before", call.Bytes("before")), call.Text("after"), call.Limit)
        {
            IsReversed = call.Flag("reverse"),
        };
        return search is { Value: not null } and ({ First: not null } or { Before: not null })
            ? throw Refusal.BadArgument("Give equals, or from and before, not both.")
            : search;
    }

    private async Task<Paged<IndexRow>> ListAsync(Call call) =>
        new(await IndexCatalogRow.ListAsync(backend.Store, call.Token).Select(one => new IndexRow(
            one.Index.Shape.Name, one.Index.Shape.Class, StateRow.NameOf(one.Service), one.Index.Shape.IsUnique,
            one.Index.Stage.ToString().ToLowerInvariant(), one.Index.Visited, one.Index.Problems,
            [.. one.Index.Kinds.Select(kind => StateRow.Of(StateKind.Parse(kind)))]))
            .ToListAsync(call.Token));

    private async Task<Paged<StateRow>> QueryAsync(Call call)
    {
        IndexSearch search = SearchOf(call);
        (string service, IndexShape index) = await FindAsync(call);
        IndexHits hits = await (backend.States ?? throw NoSilo()).QueryAsync(service, index, search, call.Token) ?? throw NoSilo();
        List<StateRow> rows = [];
        foreach ((byte[] key, _) in hits.States)
            rows.Add(await names.OfAsync(StateAddress.Parse(key)!, call.Token));
        return new Paged<StateRow>(rows, hits.Next);
    }

    private async Task<MatchCount> CountAsync(Call call)
    {
        IndexSearch search = SearchOf(call);
        (string service, IndexShape index) = await FindAsync(call);
        return new MatchCount(await (backend.States ?? throw NoSilo()).CountAsync(service, index, search, call.Token));
    }

    private async Task<(string Service, IndexShape Shape)> FindAsync(Call call)
    {
        (string Service, IndexShape Shape)[] named = await IndexCatalogRow.ListAsync(backend.Store, call.Token)
            .Select(one => (one.Service, one.Index.Shape))
            .Where(one => one.Shape.Name == call.Text("index")
                && (call.Text("class") ?? one.Shape.Class) == one.Shape.Class
                && (call.Text("service") is not { } service || ProviderKeys.PartOrSelf(service) == one.Service))
            .DistinctBy(one => (one.Service, one.Shape.Class)).ToArrayAsync(call.Token);
        if (named.Length == 0) throw Refusal.NotFound("There is no such index. /v1/indexes lists them.");
        if (named.Length > 1)
            throw Refusal.BadArgument("Several indexes have this name. Give the class or service too.");
        return named[0];
    }

    private sealed record MatchCount(long Count);

    /// <param name="Kinds">The grain types and state names that it covers.</param>
    private sealed record IndexRow(
        string Name, string Class, string Service, bool Unique, string Stage, long Visited, string[] Problems, StateRow[] Kinds);
}
