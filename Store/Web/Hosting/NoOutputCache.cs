using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;

namespace Orleans.Raft.Web;

/// <summary>
/// Keeps answers out of an application's output cache, which ignores <c>Cache-Control</c>. A cached answer would be
/// stale, and would be served without the gate.
/// </summary>
internal sealed class NoOutputCache : IOutputCachePolicy
{
    /// <summary>The cache applies an endpoint's last policy and last attribute after its base policies.</summary>
    public static object[] Metadata => [new NoOutputCache(), new OutputCacheAttribute { NoStore = true }];

    /// <summary>A cache that runs before routing sees no metadata.</summary>
    public static void Apply(HttpContext context)
    {
        if (context.Features.Get<IOutputCacheFeature>() is { } cache) Disable(cache.Context);
    }

    public ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        Disable(context);
        return default;
    }

    public ValueTask ServeFromCacheAsync(OutputCacheContext context, CancellationToken cancellation) => default;

    public ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation) => default;

    private static void Disable(OutputCacheContext context) =>
        context.EnableOutputCaching = context.AllowCacheLookup = context.AllowCacheStorage = false;
}
