using System.Globalization;
using Orleans.Raft.Backups;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Web;

/// <summary>Lists, reads, restores and erases the versions of grain states.</summary>
internal static class HistoryRoutes
{
    private const string Path = "/v1/state-history";

    public static Route[] All =>
    [
        Route.Get(Path, "Lists the versions of a state, the newest first.", ListAsync,
        [
            .. StateLookup.OfState, Parameter.Limit,
            new("after", "The `next` of the previous page, or any version. Only older versions are listed."),
        ]),
        new("DELETE", Path, Right.Write, "Erases all versions of a grain's states except the present ones.", EraseAsync)
        {
            Query = [.. StateLookup.OfState.Where(parameter => parameter.Name != "name")], Answer = typeof(Erasure),
            IsAudited = true,
        },
        new("GET", "/v1/state-version", Right.Read, "Reads one version of a state. One that is not JSON comes as bytes.", GetAsync)
        {
            Query =
            [
                .. StateLookup.OfState, new("version", "The version's number.", "integer"),
                new("at", $"Instead of `version`: {MomentText.Rule}."),
            ],
            Headers = [Parameter.IfMatch, Parameter.IfNoneMatch], Answer = "application/json", AnswerHeaders = [Parameter.ETag],
        },
        new("POST", "/v1/state-restore", Right.Write, "Writes a version of a state back, as a new version.", RestoreAsync)
        {
            Query = StateLookup.OfState, Headers = [Parameter.IfMatch, Parameter.IfNoneMatch], Body = typeof(RestoreBody),
            AnswerHeaders = [Parameter.ETag], IsAudited = true,
        },
    ];

    private static async Task<ReadOnlyMemory<byte>?> ReadAsync(Call call, StateHistory history, KeptVersion version)
    {
        await call.ReserveAsync(version.Bytes ?? 0);
        return await history.ReadValueAsync(version, call.Token);
    }

    private static async Task<Paged<VersionRow>> ListAsync(Call call)
    {
        (long before, int limit) = (call.Number("after", 1, long.MaxValue) ?? long.MaxValue, call.Limit);
        StateHistory history = StateHistory.Of(call.Store, await StateLookup.FindAsync(call));
        List<VersionRow> rows = await history.ListAsync(before, limit + 1, call.Token)
            .Select(one => new VersionRow(one.Version, Cleared: one.Bytes is null, one.WrittenAt, one.Bytes)).ToListAsync(call.Token);
        return rows.Count > limit ? new(rows[..limit], rows[limit - 1].Version.ToString(CultureInfo.InvariantCulture)) : new(rows);
    }

    private static async Task GetAsync(Call call)
    {
        var conditions = new Preconditions(call.Request);
        long? number = call.Number("version", 1, long.MaxValue);
        DateTimeOffset? moment = call.Text("at") is not { } at ? null : MomentText.Parse(at, DateTimeOffset.UtcNow, out string rule)
            ?? throw Refusal.BadArgument($"at must be {rule}. Write %2B for a plus sign.");
        if (number.HasValue == moment.HasValue) throw Refusal.BadArgument("Give either version or at.");
        StateHistory history = StateHistory.Of(call.Store, await StateLookup.FindAsync(call));
        KeptVersion version = number is { } wanted
            ? await new HistoryOperations(call, call.Token).FindAsync(history, wanted)
            : await history.FindAsOfAsync(moment!.Value, call.Token) ?? throw Refusal.NotFound("The state did not exist at that moment.");
        if (await ReadAsync(call, history, version) is not { } value)
            throw Refusal.NotFound($"The state was cleared in version {version.Version}.");
        if (conditions.IsNotModified(call.Response, version.Version)) return;
        await call.AnswerStoredAsync(value, JsonText.IsJson(value.Span) ? "application/json" : "application/octet-stream");
    }

    private static async Task RestoreAsync(Call call)
    {
        var conditions = new Preconditions(call.Request);
        RestoreBody body = await call.ReadJsonAsync<RestoreBody>();
        StateAddress address = await StateLookup.FindAsync(call);
        StateHistory history = StateHistory.Of(call.Store, address);
        KeptVersion kept = await new HistoryOperations(call, call.Token).FindAsync(history, body.Version);
        ReadOnlyMemory<byte>? value = await ReadAsync(call, history, kept);
        // The history lists a clear with its version, so a caller may require that one.
        RecordWrite write = await new StateOperations(call, call.Token).RestoreAsync(address, value,
            (version, isCleared) => conditions.Allow(isCleared ? 0 : version) || conditions.OnlyVersion == version,
            withoutCollections: false);
        StateRoutes.AnswerWrite(call, hasCleared: value is null, write);
    }

    private static async Task EraseAsync(Call call)
    {
        StateFilter grain = StateLookup.FilterOf(call, await StateLookup.KeyOfAsync(call));
        await call.AnswerAsync(new Erasure(await new HistoryOperations(call, call.Token).EraseAsync(grain)));
    }

    /// <param name="Time">Missing if the version was written before the history's span.</param>
    private sealed record VersionRow(long Version, bool Cleared, DateTimeOffset? Time = null, int? Bytes = null);

    private sealed record RestoreBody(long Version);

    /// <param name="Erased">The number of versions.</param>
    private sealed record Erasure(long Erased);
}
