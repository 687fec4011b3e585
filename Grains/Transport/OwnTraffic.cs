using System.Diagnostics;

namespace Orleans.Raft.Grains;

/// <summary>Keeps the silos' calls to each other from becoming traces of their own.</summary>
internal static class OwnTraffic
{
    /// <summary>
    /// Orleans traces our calls on its source of this name. Listeners choose sources by name, so this one has the same
    /// listeners. It never starts a span.
    /// </summary>
    private static readonly ActivitySource s_orleans = new("Microsoft.Orleans.Runtime");

    /// <summary>
    /// Gives the calls of the present async method a parent that is not sampled. Samplers that follow the parent, as
    /// OpenTelemetry's default does, then drop their spans on both silos.
    /// </summary>
    /// <returns>The parent, which the caller disposes; null while Orleans' calls are not traced.</returns>
    public static Activity? Hide()
    {
        if (!s_orleans.HasListeners()) return null;
        var parent = new Activity(nameof(OwnTraffic));
        parent.SetParentId(ActivityTraceId.CreateRandom(), ActivitySpanId.CreateRandom()).Start();
        // Orleans passes a trace on only from a span that it has started.
        RequestContext.Set("traceparent", parent.Id!);
        return parent;
    }
}
