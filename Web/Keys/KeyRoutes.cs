using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>Reads and writes single keys, and scans.</summary>
internal sealed class KeyRoutes(Backend backend)
{
    private const string Path = "/v1/kv";
    private const string Binary = "application/octet-stream";

    private static readonly Parameter Freshness = new("consistency", "`linearizable` (default), `lease` or `stale`.");
    private static readonly Parameter Ttl = new("ttl", "After so many seconds the key expires.", "number");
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
                Query = [.. key, Ttl], Headers = headers, Body = Binary, AnswerHeaders = [Parameter.ETag],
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

    private async Task GetAsync(Call call)
    {
        var conditions = new Preconditions(call.Request);
        VersionedValue row =
            await backend.Store.ReadAsync(KeyOf(call), new ReadOptions(Consistency: ConsistencyOf(call)), call.Token)
            ?? throw Refusal.NotFound("There is no such key.");
        if (row.TimeLeft is { } left)
            call.Response.Headers[TimeLeft.Name] = left.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        if (!conditions.IsNotModified(call.Response, row.Version)) await call.AnswerStoredAsync(row.Value, Binary);
    }

    private async Task PutAsync(Call call)
    {
        byte[] key = KeyQuery.RequireWritable(KeyOf(call));
        TimeSpan? life = call.Text(Ttl.Name) is not { } text ? null : Wire.TimeToLive(
            double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double seconds)
                ? seconds
                : 0);
        StoreLimits limits = await backend.Store.GetLimitsAsync(call.Token) ?? new StoreLimits();
        ReadOnlyMemory<byte> value = await call.ReadBodyAsync(limits.MaxValueBytes);
        call.Response.Headers.ETag = Preconditions.TagOf(await WriteAsync(call, key, put => put.Put(key, value, life)));
    }

    private async Task DeleteAsync(Call call)
    {
        byte[] key = KeyQuery.RequireWritable(KeyOf(call));
        await WriteAsync(call, key, delete => delete.Delete(key));
    }

    private async Task<long> WriteAsync(Call call, byte[] key, Action<StoreTransaction> write)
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
            if (result.Conflict is { } conflict && !conditions.Allow(conflict.Version))
                throw Refusal.Mismatch(conflict.Version);
            if (!result.Committed) continue;
            call.Response.StatusCode = StatusCodes.Status204NoContent;
            return result.Versions[0];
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
        return call.PageAsync(backend.Store.ScanAsync(KeyQuery.RangeOf(call), call.After, options, call.Token).Select(
            row => (row.Key, row.Value.Length,
                KeyRow.Of(row.Key, options.KeysOnly ? default(ReadOnlyMemory<byte>?) : row.Value, row.Version))));
    }
}

internal sealed record KeyRow(
    string? Key = null, string? KeyBase64 = null, string? Value = null, string? ValueBase64 = null,
        long? Version = null)
{
    public static KeyRow Of(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value, long version) =>
        new(Wire.Text(key), Wire.Base64(key), Wire.Text(value), Wire.Base64(value), version == 0 ? null : version);
}
