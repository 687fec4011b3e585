using Microsoft.AspNetCore.Http;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists, shows and changes grain states, without knowing their classes.</summary>
internal sealed class StateRoutes(Backend backend, StateNames names)
{
    private const string Path = "/v1/state";
    private const int ListedJsonBytes = 64 << 10;
    private const int SlowRows = 10;

    private static readonly Parameter[] Conditions = [Parameter.IfMatch, Parameter.IfNoneMatch];

    public Route[] All =>
    [
        Route.Get("/v1/state-types", "Lists each grain type and state name.", TypesAsync),
        Route.Get("/v1/states", "Lists the states of a grain type.", ListAsync,
            [.. StateLookup.OfKind, new("json", "Whether to add each state that is JSON of at most 64 KiB, as text.", "boolean"),
                Parameter.Limit, Parameter.After]),
        new StateCounts(backend).Route,
        Route.Get("/v1/app-key", "Spells a grain's stored key as the application writes it.", AppKeyAsync,
            [.. Parameter.Bytes("type", "The grain's type."), .. Parameter.Bytes("key", "The grain's stored key.")]),
        Route.Get("/v1/slow-requests", "Lists the slowest reads and writes of states in the last five minutes.", SlowAsync),
        new("GET", Path, Right.Read, "Reads a state. One that is not JSON comes as bytes.", GetAsync)
        {
            Query = StateLookup.OfState, Headers = Conditions, Answer = "application/json", AnswerHeaders = [Parameter.ETag],
        },
        new("PUT", Path, Right.Write, "Replaces a state, and updates its indexes.", PutAsync)
        {
            Query = StateLookup.OfState, Headers = Conditions, Body = "application/json", AnswerHeaders = [Parameter.ETag],
            IsAudited = true,
        },
        new("DELETE", Path, Right.Write, "Clears a state.", call => ChangeAsync(call, value: null))
        {
            Query = StateLookup.OfState, Headers = Conditions, IsAudited = true,
        },
    ];

    private StateBrowser States => new(backend.Store);

    public static void AnswerWrite(Call call, bool hasCleared, RecordWrite write)
    {
        if (!write.Applied) throw Refusal.Mismatch(write.Version.Number);
        if (!hasCleared) call.Response.Headers.ETag = Preconditions.TagOf(write.Version.Number);
        call.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    private async Task<Spelling> AppKeyAsync(Call call) =>
        new(await names.FindAppKeyAsync(call.RequireBytes("type"), call.RequireBytes("key"), call.Token));

    private async Task<SlowList> SlowAsync(Call call)
    {
        if (backend.States is not { } silos) return new SlowList([], []);
        (SlowRequest[] all, string[] missing) = await silos.ListSlowAsync(call.Token);
        List<SlowRow> rows = [];
        foreach (SlowRequest slow in all.OrderByDescending(slow => slow.Duration).Take(SlowRows))
        {
            rows.Add(new SlowRow(slow.Time, slow.Duration.TotalMilliseconds, slow.Operation, slow.Silo,
                await names.OfAsync(slow.State, call.Token)));
        }
        return new SlowList(rows, missing);
    }

    /// <remarks>The keys of version 0.2.0 are not ordered by type, so only a sample of those is read.</remarks>
    private async Task<Paged<StateRow>> TypesAsync(Call call) =>
        new(await States.KindsAsync(new StateFilter(), call.Token).Take(10 * Limits.PageRows)
            .Union(States.ScanOldAsync(service: null, keysOnly: true, after: null, call.Token).Take(Limits.PageRows)
                .Select(old => old.Address.Kind))
            .Select(kind => StateRow.Of(kind)).ToListAsync(call.Token));

    private Task<Paged<StateRow>> ListAsync(Call call)
    {
        bool addsJson = call.Flag("json");
        return call.PageAsync(new StateOperations(call, call.Token)
            .ListAsync(StateLookup.FilterOf(call, key: null), call.After)
            .Select(async (found, token) =>
            {
                string? json = addsJson && found.Head.Value is { Length: <= ListedJsonBytes } value && JsonText.IsJson(value.Span)
                    ? Wire.Text(value)
                    : null;
                return (found.RowKey, sizeof(char) * (json?.Length ?? 0), await names.OfAsync(found.Address, token) with
                {
                    Bytes = found.Bytes,
                    Json = json,
                });
            }));
    }

    private static async Task GetAsync(Call call)
    {
        var conditions = new Preconditions(call.Request);
        var states = new StateOperations(call, call.Token);
        StateFilter filter = StateLookup.FilterOf(call, await StateLookup.KeyOfAsync(call));
        // A state in chunks may be too large to read first and count afterwards.
        if (await states.ReadAsync(filter, bytes => call.ReserveAsync(bytes)) is not { Value: { } value } state)
            throw Refusal.NotFound("There is no such state.");
        if (conditions.IsNotModified(call.Response, state.Version.Number)) return;
        await call.AnswerStoredAsync(
            value, JsonText.IsJson(value.Span) ? "application/json" : "application/octet-stream");
    }

    private static async Task PutAsync(Call call)
    {
        ReadOnlyMemory<byte> value = JsonText.AsUtf8(await call.ReadBodyAsync(Limits.StateBytes));
        if (!JsonText.IsJson(value.Span, Limits.StateDepth) || JsonText.IsNull(value.Span))
            throw Refusal.BadArgument($"A state is JSON of at most {Limits.StateDepth} levels, and not null.");
        await ChangeAsync(call, value);
    }

    private static async Task ChangeAsync(Call call, ReadOnlyMemory<byte>? value)
    {
        var conditions = new Preconditions(call.Request);
        StateAddress address = await StateLookup.FindAsync(call);
        RecordWrite write = await new StateOperations(call, call.Token)
            .WriteAsync(address, value, (version, isCleared) => conditions.Allow(isCleared ? 0 : version));
        AnswerWrite(call, hasCleared: value is null, write);
    }

    /// <param name="AppKey">Missing unless a silo knows the grain's class.</param>
    private sealed record Spelling(string? AppKey = null);

    /// <param name="Missing">The silos that have not answered.</param>
    private sealed record SlowList(IReadOnlyList<SlowRow> Rows, string[] Missing);

    private sealed record SlowRow(DateTimeOffset Time, double Milliseconds, string Operation, string Silo, StateRow State);
}

/// <summary>A kind of states, or one state. A part that is stored only in a shortened form is given in that form.
/// </summary>
internal sealed record StateRow(string Name, string Provider, string Service)
{
    public string? Type { get; init; }

    public string? TypeBase64 { get; init; }

    public string? Key { get; init; }

    public string? KeyBase64 { get; init; }

    /// <summary><c>string</c>, <c>integer</c> or <c>guid</c>; null unless a silo knows the grain's class.</summary>
    public string? KeyKind { get; init; }

    /// <summary>The key as the application writes it.</summary>
    public string? AppKey { get; init; }

    public long? Bytes { get; init; }

    public string? Json { get; init; }

    public static string NameOf(string part) => ProviderKeys.TextOf(part) ?? part;

    public static StateRow Of(StateKind kind, byte[]? type = null)
    {
        type ??= ProviderKeys.BytesOf(kind.Type) ?? ProviderKeys.Encode(kind.Type);
        return new(NameOf(kind.Name), NameOf(kind.Provider), NameOf(kind.Service))
        {
            Type = Wire.Text(type),
            TypeBase64 = Wire.Base64(type),
        };
    }
}
