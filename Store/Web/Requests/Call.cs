using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.WebUtilities;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Web;

/// <summary>One request, with checked access to its parts.</summary>
internal sealed class Call : IOperationCaller, IDisposable
{
    /// <summary>The server copies all that it is given before it waits for the caller.</summary>
    private const int WriteBytes = 64 << 10;

    private readonly Dictionary<string, byte[]> _query = [];
    private readonly Backend _backend;
    private readonly RequestMemory _memory;
    private RequestMemory.Share? _share;
    private long _reservedBytes = RequestMemory.FreeBytes;

    /// <param name="admit">Throws if the caller has lost its right.</param>
    public Call(HttpContext context, Route route, Backend backend, RequestMemory memory, Action admit)
    {
        (Context, _backend, _memory, Admit) = (context, backend, memory, admit);
        foreach (
            QueryStringEnumerable.EncodedNameValuePair pair in new QueryStringEnumerable(Request.QueryString.Value))
        {
            string name = pair.DecodeName().ToString();
            if (!Array.Exists(route.Query, known => known.Name == name))
            {
                throw Refusal.BadArgument($"There is no parameter '{name}' here. There are: "
                    + $"{string.Join(", ", route.Query.Select(known => known.Name).DefaultIfEmpty("none"))}.");
            }
            if (!_query.TryAdd(name, Wire.Unescape(pair.EncodedValue.ToString().Replace('+', ' '))))
                throw Refusal.BadArgument($"The parameter '{name}' is given twice.");
        }
    }

    public HttpContext Context { get; }

    public Action Admit { get; }

    public IKeyValueStore Store => _backend.Store;

    public IStateEditor? States => _backend.States;

    public AuditedAction? Audited { get; set; }

    public HttpRequest Request => Context.Request;

    public HttpResponse Response => Context.Response;

    public CancellationToken Token => Context.RequestAborted;

    public int Limit => (int)(Number("limit", 1, Limits.PageRows) ?? Limits.DefaultRows);

    /// <summary>The key that the previous page has ended with; null for the first page.</summary>
    public byte[]? After => Text("after") is { } place ? Wire.FromBase64("after", place) : null;

    public static string PlaceOf(ReadOnlyMemory<byte> key) => Base64Url.EncodeToString(key.Span);

    public string? Text(string name) => _query.TryGetValue(name, out byte[]? bytes)
        ? Wire.Text(bytes) ?? throw Refusal.BadArgument($"{name} is not UTF-8.")
        : null;

    public byte[]? Bytes(string name) => _query.TryGetValue(name, out byte[]? bytes)
        ? Text($"{name}Base64") is null ? bytes : throw Refusal.BadArgument($"Give {name} or {name}Base64, not both.")
        : Wire.Bytes(name, null, Text($"{name}Base64"));

    public byte[] RequireBytes(string name) => Bytes(name) ?? throw Refusal.BadArgument($"This needs the {name}.");

    /// <remarks>Python writes <c>True</c>.</remarks>
    public bool Flag(string name) => Text(name)?.ToUpperInvariant() switch
    {
        null or "FALSE" => false,
        "" or "TRUE" => true,
        _ => throw Refusal.BadArgument($"{name} must be true or false."),
    };

    public long? Number(string name, long least, long most) => Text(name) is not { } text ? null
        : long.TryParse(text, NumberStyles.None, null, out long number) && number >= least && number <= most ? number
        : throw Refusal.BadArgument($"{name} must be a whole number from {least} to {most}.");

    /// <summary>Waits until this request may hold so many bytes in memory.</summary>
    /// <exception cref="Refusal">The server is too busy. So call this before anything is written.</exception>
    public async ValueTask ReserveAsync(long bytes, bool alwaysWaits = false)
    {
        if (bytes <= _reservedBytes) return;
        // Requests that wait while they hold a share could wait for each other.
        Release();
        _share = await _memory.TakeAsync(bytes, Context.Abort, alwaysWaits, Token);
        _reservedBytes = bytes;
    }

    /// <summary>Returns the reserved memory, except for the bytes that are still in use.</summary>
    public void Release(long keptBytes = 0)
    {
        _share?.ShrinkTo(keptBytes);
        _reservedBytes = Math.Clamp(keptBytes, RequestMemory.FreeBytes, _reservedBytes);
    }

    public void Dispose() => _share?.Dispose();

    public async Task<ReadOnlyMemory<byte>> ReadBodyAsync(int mostBytes)
    {
        if (Request.Headers.ContentEncoding is [_, ..] coding && coding != "identity")
            throw new Refusal(415, "BadArgument", "A body must not be compressed.");
        if (Context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } server)
            server.MaxRequestBodySize = (2L * mostBytes) + (1 << 16);
        if (Request.ContentLength > mostBytes) throw TooLarge();
        await ReserveAsync(Request.ContentLength ?? 0);
        var body = new ArrayBufferWriter<byte>((int)Math.Max(1, Request.ContentLength ?? 0));
        while (true)
        {
            ReadResult read = await Request.BodyReader.ReadAsync(Token);
            try
            {
                long length = body.WrittenCount + read.Buffer.Length;
                if (length > mostBytes) throw TooLarge();
                // The body has no stated length, or the application's middleware decompresses it.
                if (length > _reservedBytes) await ReserveAsync(mostBytes);
                foreach (ReadOnlyMemory<byte> part in read.Buffer) body.Write(part.Span);
            }
            finally
            {
                Request.BodyReader.AdvanceTo(read.Buffer.End);
            }
            if (read.IsCompleted) break;
        }
        Release(body.WrittenCount);
        return body.WrittenMemory;

        Refusal TooLarge() => new(413, "BodyTooLarge", $"The body of this request may have at most {mostBytes} bytes.");
    }

    /// <remarks>A form cannot send this media type, and a script of another site must ask first.</remarks>
    public async Task<T> ReadJsonAsync<T>() => Request.HasJsonContentType()
        ? Wire.Parse<T>(JsonText.AsUtf8(await ReadBodyAsync(Limits.JsonBytes)).Span)
        : throw new Refusal(415, "BadArgument", "This request needs the header Content-Type: application/json.");

    public Task AnswerAsync<T>(T answer) => Response.WriteAsJsonAsync(answer, Wire.Json, Token);

    /// <summary>Sends stored bytes so that no browser shows them.</summary>
    public async Task AnswerStoredAsync(ReadOnlyMemory<byte> bytes, string mediaType)
    {
        (Response.ContentType, Response.ContentLength) = (mediaType, bytes.Length);
        Response.Headers.ContentDisposition = "attachment";
        if (HttpMethods.IsHead(Request.Method)) return;
        await ReserveAsync(bytes.Length);
        for (int at = 0; at < bytes.Length; at += WriteBytes)
            await Response.Body.WriteAsync(bytes.Slice(at, Math.Min(WriteBytes, bytes.Length - at)), Token);
    }

    /// <summary>Answers with a page of rows, each of which has a key to go on from.</summary>
    public async Task<Paged<T>> PageAsync<T>(IAsyncEnumerable<(ReadOnlyMemory<byte> Key, int Bytes, T Row)> all)
    {
        List<T> rows = [];
        (long total, int limit) = (0, Limit);
        ReadOnlyMemory<byte> last = default;
        string? next = null;
        await foreach ((ReadOnlyMemory<byte> key, int bytes, T row) in all.WithCancellation(Token))
        {
            if (rows.Count == limit || total >= Limits.PageBytes)
            {
                next = PlaceOf(last);
                break;
            }
            rows.Add(row);
            (total, last) = (total + key.Length + bytes, key);
            if (total > RequestMemory.FreeBytes) await ReserveAsync(Limits.PageBytes);
        }
        Release(total);
        return new Paged<T>(rows, next);
    }
}
