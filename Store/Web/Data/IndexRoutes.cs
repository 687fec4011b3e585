using System.Text.Json;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists the indexes of states, and has a silo query them.</summary>
internal sealed class IndexRoutes(StateNames names)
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

    private static IndexFilter IndexOf(Call call) => new(call.Text("index"), call.Text("class"),
        call.Text("service") is { } service ? ProviderKeys.PartOrSelf(service) : null);

    private static IndexSearch SearchOf(Call call) =>
        new(Parse("equals", call.Bytes("equals")), Parse("from", call.Bytes("from")),
            Parse("before", call.Bytes("before")), call.Text("after"), call.Limit)
        {
            IsReversed = call.Flag("reverse"),
        };

    private static async Task<Paged<IndexRow>> ListAsync(Call call) =>
        new(await new IndexOperations(call, call.Token).ListAsync().Select(one => new IndexRow(
            one.Index.Shape.Name, one.Index.Shape.Class, StateRow.NameOf(one.Service), one.Index.Shape.IsUnique,
            one.Index.Stage.ToString().ToLowerInvariant(), one.Index.Visited, one.Index.Problems,
            [.. one.Index.Kinds.Select(kind => StateRow.Of(StateKind.Parse(kind)))]))
            .ToListAsync(call.Token));

    private async Task<Paged<StateRow>> QueryAsync(Call call)
    {
        IndexHits hits = await new IndexOperations(call, call.Token).QueryAsync(IndexOf(call), SearchOf(call));
        List<StateRow> rows = [];
        foreach ((byte[] key, _) in hits.States)
            rows.Add(await names.OfAsync(StateAddress.Parse(key)!, call.Token));
        return new Paged<StateRow>(rows, hits.Next);
    }

    private static async Task<MatchCount> CountAsync(Call call) =>
        new(await new IndexOperations(call, call.Token).CountAsync(IndexOf(call), SearchOf(call)));

    private sealed record MatchCount(long Count);

    /// <param name="Kinds">The grain types and state names that it covers.</param>
    private sealed record IndexRow(
        string Name, string Class, string Service, bool Unique, string Stage, long Visited, string[] Problems, StateRow[] Kinds);
}
