namespace Orleans.Raft.Web;

/// <summary>What a caller must be allowed to do.</summary>
internal enum Right
{
    None,
    Read,
    Write,
    Admin,
}

/// <summary>One operation of the API. The OpenAPI document is made from these.</summary>
internal sealed record Route(string Method, string Path, Right Right, string Summary, Func<Call, Task> ServeAsync)
{
    /// <summary>A request with any other is refused.</summary>
    public Parameter[] Query { get; init; } = [];

    /// <summary>Whether it gives and changes nothing, so that another site may lead a browser here.</summary>
    public bool IsHarmless { get; init; } = Right == Right.None;

    public Parameter[] Headers { get; init; } = [];

    /// <summary>The class of a body in JSON, or the media type of another.</summary>
    public object? Body { get; init; }

    /// <summary>Like <see cref="Body"/>; null for an answer without content.</summary>
    public object? Answer { get; init; }

    public Parameter[] AnswerHeaders { get; init; } = [];

    /// <summary>Whether it makes changes that belong in the audit log.</summary>
    public bool IsAudited { get; init; } = Right == Right.Admin;

    /// <summary>Whether it answers 202 if its work continues after the answer.</summary>
    public bool MayContinue { get; init; }

    /// <summary>Whether it answers 304 to a caller that has the stored version.</summary>
    public bool IsVersionedRead => Method == "GET" && AnswerHeaders.Contains(Parameter.ETag);

    public string[] Methods => Method == "GET" ? ["GET", "HEAD"] : [Method];

    public static Route Get<T>(string path, string summary, Func<Call, Task<T>> read, params Parameter[] query) =>
        new("GET", path, Right.Read, summary, async call => await call.AnswerAsync(await read(call)))
        {
            Query = query,
            Answer = typeof(T),
        };
}

/// <param name="Type">As in JSON Schema.</param>
internal sealed record Parameter(string Name, string Description, string Type = "string")
{
    public static readonly Parameter Limit =
        new("limit", $"The most rows: 1 to {Limits.PageRows}. Default {Limits.DefaultRows}.", "integer");

    public static readonly Parameter After = new("after", "The `next` of the previous page.");

    public static readonly Parameter IfMatch = new("If-Match", "The version that must be stored, in quotes, or `*`.");

    public static readonly Parameter IfNoneMatch = new("If-None-Match", "`*`, or a version that must not be stored.");

    public static readonly Parameter ETag = new("ETag", "The version, in quotes.");

    /// <summary>The two ways to give any bytes.</summary>
    public static Parameter[] Bytes(string name, string description) =>
        [new(name, $"{description} Percent-encoded."), new($"{name}Base64", $"Instead of `{name}`, in Base64.")];
}

/// <summary>What one caller may ask for. <c>docs/use/http.md</c> states these.</summary>
internal static class Limits
{
    public const int DefaultRows = 100;
    public const int PageRows = 1000;
    public const int PageBytes = 4 << 20;
    public const int JsonBytes = 8 << 20;
    public const int JsonDepth = 8;
    public const int Operations = 10_000;
    public const int StateBytes = 32 << 20;
    public const int StateDepth = 256;
    public const int Watches = 100;
}
