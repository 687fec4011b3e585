using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Headers;
using Microsoft.Net.Http.Headers;

namespace Orleans.Raft.Bench;

/// <summary>
/// A model of S3 and of its token service on loopback, with the strictest documented rules of several providers. All
/// parts but the last must have one size, as in Cloudflare R2. Uploads need a checksum, as with Object Lock.
/// It is as far away as another region. <c>Bench</c> uses it too.
/// </summary>
internal sealed class StrictBucket : IAsyncDisposable
{
    /// <summary>The access key that the token service hands out.</summary>
    public const string RoleKey = "key-of-the-role";

    private const int PageKeys = 1000;

    private readonly ConcurrentDictionary<string, byte[]> _objects = new();
    private readonly Lock _lock = new();
    private readonly DateTimeOffset _written = TimeProvider.System.GetUtcNow();
    private readonly WebApplication _server;
    private ImmutableSortedSet<string> _keys = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);
    private int _resets;

    private StrictBucket()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(ServeAsync);
    }

    public IReadOnlyDictionary<string, byte[]> Objects => _objects;

    /// <summary>The parts of each unfinished upload.</summary>
    public ConcurrentDictionary<string, List<byte[]>> Uploads { get; } = new();

    public ConcurrentQueue<Request> Requests { get; } = new();

    public TimeSpan Delay { get; set; } = TimeSpan.FromMilliseconds(75);

    /// <summary>The key of an object in Glacier.</summary>
    public string? Archived { get; set; }

    /// <summary>Whether a copy of that object can be read.</summary>
    public bool IsThawed { get; set; }

    /// <summary>Whether reads are denied, also those of missing objects.</summary>
    public bool DeniesReads { get; set; }

    public bool IgnoresConditionOfParts { get; set; }

    /// <summary>The error code with which uploads fail; null if they succeed.</summary>
    public string? PutError { get; set; }

    /// <summary>The status with which objects are not deleted; null if they are.</summary>
    public int? DeleteStatus { get; set; }

    /// <summary>How many of the next downloads end with a reset of the connection, just before their last byte.
    /// </summary>
    public int Resets { get => Volatile.Read(ref _resets); set => Volatile.Write(ref _resets, value); }

    public string Endpoint => _server.Urls.Single();

    public string Place => $"s3://bucket/app?endpoint={Endpoint}";

    public static async Task<StrictBucket> StartAsync()
    {
        var bucket = new StrictBucket();
        await bucket._server.StartAsync();
        return bucket;
    }

    public bool TryPut(string key, byte[] content, bool overwrites = false)
    {
        lock (_lock)
        {
            if (!overwrites && _objects.ContainsKey(key)) return false;
            (_objects[key], _keys) = (content, _keys.Add(key));
            return true;
        }
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private static Task RefuseAsync(HttpResponse response, int status, string code)
    {
        response.StatusCode = status;
        return response.WriteAsync($"<Error><Code>{code}</Code><Message>{code}</Message></Error>");
    }

    private static async Task AssumeRoleAsync(HttpContext http)
    {
        string? action = (await http.Request.ReadFormAsync())["Action"];
        await http.Response.WriteAsync($"<{action}Response><{action}Result><Credentials>"
            + $"<AccessKeyId>{RoleKey}</AccessKeyId><SecretAccessKey>made-up</SecretAccessKey>"
            + "<SessionToken>made-up</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>"
            + $"</Credentials></{action}Result></{action}Response>");
    }

    private async Task ServeAsync(HttpContext http)
    {
        await Task.Delay(Delay);
        await (http.Request.Path == "/" ? AssumeRoleAsync(http)
            : http.Request.Path.StartsWithSegments("/bucket", out PathString key) ? ServeAsync(http, key.Value!.TrimStart('/'))
            : RefuseAsync(http.Response, StatusCodes.Status404NotFound, "NoSuchBucket"));
    }

    private Task ServeAsync(HttpContext http, string key)
    {
        RangeItemHeaderValue? range = new RequestHeaders(http.Request.Headers).Range?.Ranges.Single();
        string method = key != "" ? http.Request.Method : http.Request.Query.ContainsKey("uploads") ? "UPLOADS" : "LIST";
        Requests.Enqueue(new Request(http.Request.Headers.Authorization.ToString(), method, key,
            range?.To + 1 - range?.From ?? http.Request.ContentLength ?? 0));
        return (http.Request.Method, http.Request.Query.ContainsKey("uploads")) switch
        {
            ("GET", true) => http.Response.WriteAsync("<ListMultipartUploadsResult/>"),
            ("GET", _) when key.Length == 0 => http.Response.WriteAsync(List(http.Request.Query,
                showsThaw: IsThawed && http.Request.Headers["x-amz-optional-object-attributes"] == "RestoreStatus")),
            ("GET", _) when DeniesReads => RefuseAsync(http.Response, StatusCodes.Status403Forbidden, "AccessDenied"),
            ("GET", _) when key == Archived && !IsThawed => RefuseAsync(http.Response, StatusCodes.Status403Forbidden, "InvalidObjectState"),
            ("GET", _) when _objects.TryGetValue(key, out byte[]? content) => GetAsync(http, content, range!),
            ("GET", _) => RefuseAsync(http.Response, StatusCodes.Status404NotFound, "NoSuchKey"),
            ("HEAD", _) => Task.FromResult(http.Response.ContentLength = _objects[key].Length),
            ("PUT", _) => PutError is { } code ? RefuseAsync(http.Response, StatusCodes.Status400BadRequest, code) : PutAsync(http, key),
            ("POST", true) => BeginAsync(http.Response),
            ("POST", _) => CompleteAsync(http, key),
            _ => DeleteAsync(http, key),
        };
    }

    private string List(IQueryCollection query, bool showsThaw)
    {
        const string Thaw = "<RestoreStatus><IsRestoreInProgress>false</IsRestoreInProgress>"
            + "<RestoreExpiryDate>2999-01-01T00:00:00.000Z</RestoreExpiryDate></RestoreStatus>";
        string prefix = query["prefix"].ToString(), after = (string?)query["continuation-token"] ?? query["start-after"].ToString();
        List<string> rows = [];
        lock (_lock)
        {
            for (int next = Math.Max(IndexFrom(prefix), IndexFrom(after + '\0'));
                next < _keys.Count && _keys[next] is var key && key.StartsWith(prefix, StringComparison.Ordinal);)
            {
                if (rows.Count == PageKeys)
                {
                    rows.Add($"<IsTruncated>true</IsTruncated><NextContinuationToken>{_keys[next - 1]}</NextContinuationToken>");
                    break;
                }
                int slash = query.ContainsKey("delimiter") ? key.IndexOf('/', prefix.Length) : -1;
                rows.Add(slash >= 0 ? $"<CommonPrefixes><Prefix>{key[..slash]}/</Prefix></CommonPrefixes>"
                    : $"<Contents><Key>{key}</Key><Size>{_objects[key].Length}</Size><LastModified>{_written:s}Z</LastModified>"
                        + (key == Archived && showsThaw ? Thaw : "")
                        + $"<StorageClass>{(key == Archived ? "GLACIER" : "STANDARD")}</StorageClass></Contents>");
                next = slash >= 0 ? IndexFrom(key[..slash] + (char)('/' + 1)) : next + 1;
            }
        }
        return $"<ListBucketResult>{string.Concat(rows)}</ListBucketResult>";

        int IndexFrom(string name) => _keys.IndexOf(name) is var found && found < 0 ? ~found : found;
    }

    private async Task GetAsync(HttpContext http, byte[] content, RangeItemHeaderValue range)
    {
        Memory<byte> bytes = content.AsMemory()[(int)range.From!..Math.Min(content.Length, (int)range.To! + 1)];
        (http.Response.StatusCode, http.Response.ContentLength) = (StatusCodes.Status206PartialContent, bytes.Length);
        http.Response.Headers.ContentRange = $"bytes {range.From}-{range.From + bytes.Length - 1}/{content.Length}";
        http.Response.Headers.LastModified = _written.ToString("R", CultureInfo.InvariantCulture);
        bool isReset = Resets > 0 && Interlocked.Decrement(ref _resets) >= 0;
        await http.Response.Body.WriteAsync(isReset ? bytes[..^1] : bytes);
        if (isReset) http.Abort();
    }

    private async Task PutAsync(HttpContext http, string key)
    {
        byte[] body = new byte[http.Request.ContentLength!.Value];
        await http.Request.Body.ReadExactlyAsync(body);
#pragma warning disable CA5351 // The protocol asks for MD5.
        byte[] digest = MD5.HashData(body);
#pragma warning restore CA5351
        if (http.Request.Headers.ContentMD5 != Convert.ToBase64String(digest))
        {
            await RefuseAsync(http.Response, StatusCodes.Status400BadRequest, "BadDigest");
            return;
        }
        http.Response.Headers.ETag = $"\"{Convert.ToHexStringLower(digest)}\"";
        if ((string?)http.Request.Query["uploadId"] is { } upload) Uploads[upload].Add(body);
        else if (!TryPut(key, body, overwrites: http.Request.Headers.IfNoneMatch != "*"))
            await RefuseAsync(http.Response, StatusCodes.Status412PreconditionFailed, "PreconditionFailed");
    }

    private Task BeginAsync(HttpResponse response)
    {
        string upload = $"{Guid.NewGuid():N}";
        Uploads[upload] = [];
        return response.WriteAsync($"<InitiateMultipartUploadResult><UploadId>{upload}</UploadId></InitiateMultipartUploadResult>");
    }

    private Task CompleteAsync(HttpContext http, string key)
    {
        (HttpResponse response, string upload) = (http.Response, http.Request.Query["uploadId"].ToString());
        List<byte[]> parts = Uploads[upload];
        if (parts[..^1].Any(part => part.Length != parts[0].Length) || parts[^1].Length > parts[0].Length)
            return RefuseAsync(response, StatusCodes.Status400BadRequest, "InvalidPart");
        if (!TryPut(key, parts.SelectMany(part => part).ToArray(), overwrites: IgnoresConditionOfParts || http.Request.Headers.IfNoneMatch != "*"))
            return RefuseAsync(response, StatusCodes.Status412PreconditionFailed, "PreconditionFailed");
        Uploads.TryRemove(upload, out _);
        return response.WriteAsync("<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>");
    }

    private Task DeleteAsync(HttpContext http, string key)
    {
        if ((string?)http.Request.Query["uploadId"] is { } upload) Uploads.TryRemove(upload, out _);
        else if (DeleteStatus is { } status) return RefuseAsync(http.Response, status, "ObjectLocked");
        else lock (_lock) _keys = _objects.TryRemove(key, out _) ? _keys.Remove(key) : _keys;
        http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }

    /// <param name="Signature">The authorization header, which has the access key.</param>
    /// <param name="Bytes">How much of an object is sent or asked for.</param>
    internal sealed record Request(string Signature, string Method, string Key, long Bytes);
}
