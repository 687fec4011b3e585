using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using Microsoft.Net.Http.Headers;

namespace Orleans.Raft.Web;

/// <summary>A request's <c>If-Match</c> and <c>If-None-Match</c> (RFC 9110 §13). An entity tag is a version.</summary>
internal sealed class Preconditions(HttpRequest request)
{
    private readonly IList<EntityTagHeaderValue>? _match = Parse(request.Headers.IfMatch, HeaderNames.IfMatch);
    private readonly IList<EntityTagHeaderValue>? _none = Parse(request.Headers.IfNoneMatch, HeaderNames.IfNoneMatch);

    public bool IsEmpty => _match is null && _none is null;

    /// <summary>The one version that passes, with 0 for a missing key; null if the key must be read to tell.</summary>
    public long? OnlyVersion => (_match, _none) switch
    {
        (null, [var only]) when only.Tag == "*" => 0,
        ([{ IsWeak: false } only], null) when long.TryParse(only.Tag.AsSpan().Trim('"'), NumberStyles.None, null,
            out long version) && version > 0 && only.Tag == TagOf(version) => version,
        _ => null,
    };

    public static string TagOf(long version) => string.Create(CultureInfo.InvariantCulture, $"\"{version}\"");

    /// <param name="version">0 if nothing is stored.</param>
    public bool Allow(long version) => Matches(version) && !IsKnown(version);

    public bool Matches(long version) =>
        _match is null || _match.Any(tag => !tag.IsWeak && Names(tag, version));

    /// <summary>Whether the caller has this version already.</summary>
    public bool IsKnown(long version) => _none?.Any(tag => Names(tag, version)) == true;

    /// <summary>Sets the answer's ETag, and says whether it needs no content.</summary>
    public bool IsNotModified(HttpResponse response, long version)
    {
        if (!Matches(version)) throw Refusal.Mismatch(version);
        response.Headers.ETag = TagOf(version);
        if (IsKnown(version)) response.StatusCode = StatusCodes.Status304NotModified;
        return IsKnown(version);
    }

    private static bool Names(EntityTagHeaderValue tag, long version) =>
        version != 0 && (tag.Tag == "*" || tag.Tag == TagOf(version));

    /// <remarks>A header that cannot be read must not turn a conditional write into an unconditional one.</remarks>
    private static IList<EntityTagHeaderValue>? Parse(StringValues header, string name) => header.Count == 0 ? null
        : EntityTagHeaderValue.TryParseStrictList(header, out IList<EntityTagHeaderValue>? tags) ? tags
        : throw Refusal.BadArgument($"{name} must be * or versions in quotes, such as \"17\".");
}
