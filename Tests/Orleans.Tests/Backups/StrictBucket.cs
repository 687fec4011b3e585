using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Headers;
using Microsoft.Net.Http.Headers;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// A model of S3 and of its token service on loopback, with the strictest documented rules of several providers. All
/// parts but the last must have one size, as in Cloudflare R2. Uploads need a checksum, as with Object Lock.
/// </summary>
internal sealed class StrictBucket : IAsyncDisposable
{
    /// <summary>The access key that the token service hands out.</summary>
    public const string RoleKey = "key-of-the-role";

    private readonly int _port = ReservedPorts.Next();
    private readonly ConcurrentQueue<byte[]> _parts = new();
    private readonly WebApplication _server;
    private int _resets;

    private StrictBucket()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _port));
        _server = builder.Build();
        _server.Run(ServeAsync);
    }

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new();

    /// <summary>The authorization header of each request to the bucket.</summary>
    public ConcurrentQueue<string> Signatures { get; } = new();

    /// <summary>The status with which objects are not deleted; null if they are.</summary>
    public int? DeleteStatus { get; set; }

    /// <summary>How many of the next downloads end with a reset of the connection, just before their last byte.
    /// </summary>
    public int Resets { get => Volatile.Read(ref _resets); set => Volatile.Write(ref _resets, value); }

    public string Endpoint => $"http://127.0.0.1:{_port}";

    public string Place => $"s3://bucket/app?endpoint={Endpoint}";

    public static async Task<StrictBucket> StartAsync()
    {
        var bucket = new StrictBucket();
        await bucket._server.StartAsync();
        return bucket;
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

    private Task ServeAsync(HttpContext http)
    {
        if (http.Request.Path == "/") return AssumeRoleAsync(http);
        Signatures.Enqueue(http.Request.Headers.Authorization.ToString());
        string key = http.Request.Path.Value!["/bucket".Length..].TrimStart('/');
        return (http.Request.Method, http.Request.Query.ContainsKey("uploads")) switch
        {
            ("GET", true) => http.Response.WriteAsync("<ListMultipartUploadsResult/>"),
            ("GET", _) when key.Length == 0 => ListAsync(http),
            ("GET", _) when Objects.ContainsKey(key) => GetAsync(http, key),
            ("GET", _) => RefuseAsync(http.Response, StatusCodes.Status404NotFound, "NoSuchKey"),
            ("PUT", _) => PutAsync(http, key),
            ("POST", true) => http.Response.WriteAsync(
                "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"),
            ("POST", _) => CompleteAsync(http.Response, key),
            _ => DeleteAsync(http.Response, key),
        };
    }

    private Task ListAsync(HttpContext http) => http.Response.WriteAsync("<ListBucketResult>" + string.Concat(Objects
        .Where(found => found.Key.StartsWith(http.Request.Query["prefix"].ToString(), StringComparison.Ordinal))
        .Select(found => string.Create(CultureInfo.InvariantCulture,
            $"<Contents><Key>{found.Key}</Key><Size>{found.Value.Length}</Size></Contents>"))) + "</ListBucketResult>");

    private async Task GetAsync(HttpContext http, string key)
    {
        RangeItemHeaderValue range = new RequestHeaders(http.Request.Headers).Range!.Ranges.Single();
        Memory<byte> bytes = Objects[key].AsMemory()[(int)range.From!..((int)range.To! + 1)];
        (http.Response.StatusCode, http.Response.ContentLength) = (StatusCodes.Status206PartialContent, bytes.Length);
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
        if (http.Request.Query.ContainsKey("uploadId")) _parts.Enqueue(body);
        else Objects[key] = body;
        http.Response.Headers.ETag = $"\"{Convert.ToHexStringLower(digest)}\"";
    }

    private Task CompleteAsync(HttpResponse response, string key)
    {
        byte[][] parts = [.. _parts];
        _parts.Clear();
        if (parts[..^1].Any(part => part.Length != parts[0].Length) || parts[^1].Length > parts[0].Length)
            return RefuseAsync(response, StatusCodes.Status400BadRequest, "InvalidPart");
        Objects[key] = [.. parts.SelectMany(part => part)];
        return response.WriteAsync("<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>");
    }

    private Task DeleteAsync(HttpResponse response, string key)
    {
        if (DeleteStatus is { } status) return RefuseAsync(response, status, "ObjectLocked");
        Objects.TryRemove(key, out _);
        response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    }
}
