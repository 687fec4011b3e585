using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Reads and writes single keys, and scans.</summary>
internal sealed class KeyRoutes(Backend backend)
{
    private const string Path = "/v1/kv";
    private const string Binary = "application/octet-stream";

    private static readonly Parameter Freshness = new("consistency", "`linearizable` (default), `lease` or `stale`.");
    private static readonly Parameter Ttl = new("ttl", "After so many seconds the key expires.", "number");
    private static readonly Parameter KeepTtl = new("keepTtl", "Whether the key expires when it would have without this write.", "boolean");
    private static readonly Parameter Increment = new("increment", "What to add to the key's decimal integer. A missing key counts as 0.", "integer");
    private static readonly Parameter InitialTtl =
        new("initialTtl", "If the increment creates the key, it expires after so many seconds.", "number");
    private static readonly Parameter Min = new("min", "If the sum is below this, the answer is 412.", "integer");
    private static readonly Parameter Max = new("max", "If the sum is above this, the answer is 412.", "integer");
    private static readonly Parameter Forever = new("forever", "Whether the key no longer expires.", "boolean");
    private static readonly Parameter TimeLeft = new("Time-To-Live", "The seconds until the key expires.", "number");

    public IEnumerable<Route> All =>
    [
        .. OfKey($"{Path}/{{**key}}", [], ""),
        .. OfKey(Path, Parameter.Bytes("key", "The key."), " This form takes keys of any bytes."),
        Route.Get("/v1/scan", "Lists keys in order. A page is not a snapshot.", ScanAsync,
        [
            .. KeyQuery.RangeParameters, Parameter.Limit, Parameter.After, Freshness,
            new("reverse", "Whether to begin at the end.", "boolean"),
            new("keysOnly", "Whether to leave out the values.", "boolean"),
        ]),
        Route.Get("/v1/range", "Lists a whole range of at most 1,000 keys, with a stamp by which a transaction can require it unchanged.",
            RangeAsync, KeyQuery.RangeParameters),
    ];

    private Route[] OfKey(string path, Parameter[] key, string more)
    {
        Parameter[] headers = [Parameter.IfMatch, Parameter.IfNoneMatch];
        return
        [
            new("GET", path, Right.Read, $"Reads a value. The ETag is its version.{more}", GetAsync)
            {
                Query = [.. key, Freshness], Headers = headers, Answer = Binary,
                AnswerHeaders = [Parameter.ETag, TimeLeft],
            },
            new("PUT", path, Right.Write, $"Sets a value. The ETag is its new version.{more}", PutAsync)
            {
                Query = [.. key, Ttl, KeepTtl], Headers = headers, Body = Binary, AnswerHeaders = [Parameter.ETag],
            },
            new("PATCH", path, Right.Write, $"Increments a value, changes its time to live, or both.{more}", PatchAsync)
            {
                Query = [.. key, Increment, Min, Max, InitialTtl, Ttl, Forever], Headers = headers,
                Answer = typeof(Patched), AnswerHeaders = [Parameter.ETag],
            },
            new("DELETE", path, Right.Write, $"Removes a key, if it exists.{more}", DeleteAsync)
            {
                Query = key, Headers = headers,
            },
        ];
    }

    /// <remarks>The server's own decoding would keep %2F, drop dot segments, and give up on bytes that are no text.
    /// </remarks>
    private static byte[] KeyOf(Call call)
    {
        if (call.Bytes("key") is { } given) return given;
        string target = call.Context.Features.Get<IHttpRequestFeature>()?.RawTarget is [_, ..] raw
            ? raw.Split('?')[0]
            : call.Request.Path.ToUriComponent();
        int at = target.IndexOf($"{Path}/", StringComparison.OrdinalIgnoreCase);
        return at < 0 ? [] : Wire.Unescape(target.AsSpan(at + Path.Length + 1));
    }

    private static Consistency ConsistencyOf(Call call) => call.Text(Freshness.Name) switch
    {
        null or "linearizable" => Consistency.Linearizable,
        "lease" => Consistency.Lease,
        "stale" => Consistency.Stale,
        _ => throw Refusal.BadArgument("consistency must be linearizable, lease or stale."),
    };

    private static TimeSpan? TimeToLiveOf(Call call, Parameter parameter) =>
        call.Text(parameter.Name) is not { } text ? null
        : Wire.TimeToLive(double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds) ? seconds : 0);

    private static long? NumberOf(Call call, Parameter parameter) =>
        call.Text(parameter.Name) is not { } text ? null
        : long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number) ? number
        : throw Refusal.BadArgument($"{parameter.Name} must be a 64-bit integer.");

    private async Task GetAsync(Call call)
    {
        var conditions = new Preconditions(call.Request);
        byte[] key = KeyQuery.RequireReadable(KeyOf(call));
        VersionedValue row =
            await backend.Store.ReadAsync(key, new ReadOptions(Consistency: ConsistencyOf(call)), call.Token)
            ?? throw Refusal.NotFound("There is no such key.");
        if (row.TimeLeft is { } left)
            call.Response.Headers[TimeLeft.Name] = left.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        if (!conditions.IsNotModified(call.Response, row.Version)) await call.AnswerStoredAsync(row.Value, Binary);
    }

    private async Task PutAsync(Call call)
    {
        byte[] key = KeyQuery.RequireWritable(KeyOf(call));
        (TimeSpan? life, bool keeps) = (TimeToLiveOf(call, Ttl), call.Flag(KeepTtl.Name));
        StoreLimits limits = await backend.Store.GetLimitsAsync(call.Token) ?? new StoreLimits();
        ReadOnlyMemory<byte> value = await call.ReadBodyAsync(limits.MaxValueBytes);
        call.Response.Headers.ETag = Preconditions.TagOf((await WriteAsync(call, key, put => put.Put(key, value, life, keeps))).Versions[0]);
    }

    private async Task PatchAsync(Call call)
    {
        byte[] key = KeyQuery.RequireWritable(KeyOf(call));
        (TimeSpan? life, bool isForever) = (TimeToLiveOf(call, Ttl), call.Flag(Forever.Name));
        (long? amount, long? min, long? max) = (NumberOf(call, Increment), NumberOf(call, Min), NumberOf(call, Max));
        bool hasBounds = min is not null || max is not null;
        if (hasBounds && amount is null) throw Refusal.BadArgument("min and max need increment.");
        if (isForever ? life is not null : life is null && amount is null) throw Refusal.BadArgument("Give increment, one of ttl and forever, or both.");
        TimeSpan? initialLife = TimeToLiveOf(call, InitialTtl);
        if (initialLife is not null && (isForever || life is not null))
            throw Refusal.BadArgument("initialTtl needs increment, and neither ttl nor forever.");
        TransactionResult result = await WriteAsync(call, key, patch =>
        {
            if (hasBounds) patch.IncrementWithin(key, amount!.Value, min, max, initialLife);
            else if (amount is { } by) patch.Increment(key, by, initialLife);
            if (isForever || life is not null) patch.Renew(key, life);
        });
        if (result.Versions[0] == 0) throw Refusal.NotFound("There is no such key.");
        (call.Response.StatusCode, call.Response.Headers.ETag) = (StatusCodes.Status200OK, Preconditions.TagOf(result.Versions[0]));
        TimeSpan? timeLeft = !hasBounds || isForever ? null : life ?? result.TimesLeft[0];
        await call.AnswerAsync(
            new Patched(result.Versions[0], result.Counters is [var counter] ? counter : null, timeLeft?.TotalSeconds));
    }

    private async Task DeleteAsync(Call call)
    {
        byte[] key = KeyQuery.RequireWritable(KeyOf(call));
        await WriteAsync(call, key, delete => delete.Delete(key));
    }

    private async Task<TransactionResult> WriteAsync(Call call, byte[] key, Action<StoreTransaction> write)
    {
        const int MostAttempts = 20;
        var conditions = new Preconditions(call.Request);
        for (int attempt = 0; attempt < MostAttempts; attempt++)
        {
            StoreTransaction change = backend.Store.Transaction();
            if (!conditions.IsEmpty)
            {
                long version =
                    conditions.OnlyVersion ?? (await backend.Store.ReadAsync(key, default, call.Token))?.Version ?? 0;
                change.RequireVersion(key, conditions.Allow(version) ? version : throw Refusal.Mismatch(version));
            }
            write(change);
            TransactionResult result = await change.CommitAsync(call.Token);
            if (result.Conflict is { Counter: { } found } bounds) throw Refusal.OutOfBounds(found, bounds.Version);
            if (result.Conflict is { } conflict && !conditions.Allow(conflict.Version))
                throw Refusal.Mismatch(conflict.Version);
            if (!result.Committed) continue;
            call.Response.StatusCode = StatusCodes.Status204NoContent;
            return result;
        }
        throw new ConflictException("The key kept changing; nothing was written.");
    }

    private Task<Paged<KeyRow>> ScanAsync(Call call)
    {
        var options = new ScanOptions(default, ConsistencyOf(call), call.Limit + 1, call.Flag("reverse"))
        {
            KeysOnly = call.Flag("keysOnly"),
            WithVersions = true,
        };
        return call.PageAsync(backend.Keys.ScanAsync(KeyQuery.RangeOf(call), call.After, options, call.Token).Select(
            row => (row.Key, row.Value.Length,
                KeyRow.Of(row.Key, options.KeysOnly ? default(ReadOnlyMemory<byte>?) : row.Value, row.Version))));
    }

    private async Task<StampedRange> RangeAsync(Call call)
    {
        await call.ReserveAsync(Limits.PageBytes);
        StampedRows found = await backend.Store.ScanWithStampAsync(KeyQuery.RangeOf(call), default, call.Token);
        call.Release(found.Rows.Sum(row => row.Key.Length + row.Value.Length));
        return new StampedRange([.. found.Rows.Select(row => KeyRow.Of(row.Key, row.Value, row.Version))], found.Stamp);
    }

    private sealed record StampedRange(KeyRow[] Rows, string Stamp);

    /// <param name="Counter">The new value after an increment.</param>
    /// <param name="Ttl">After an increment with bounds, the seconds until the key expires.</param>
    private sealed record Patched(long Version, long? Counter = null, double? Ttl = null);
}

internal sealed record KeyRow(
    string? Key = null, string? KeyBase64 = null, string? Value = null, string? ValueBase64 = null,
        long? Version = null)
{
    /// <remarks>The keys of logins are listed without their values.</remarks>
    public static KeyRow Of(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long version)
    {
        if (KeyRingRow.IsSecret(key.Span)) value = default;
        return new(Wire.Text(key), Wire.Base64(key), Wire.Text(value), Wire.Base64(value),
            version == 0 ? null : version);
    }
}
