using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>An increment within its bounds, and one that they refuse.</summary>
internal sealed class BoundedCounters() : StorePart("0.8.0")
{
    public override async Task WriteAsync(IKeyValueStore store, string round)
    {
        await store.IncrementWithinAsync($"stock/{round}", by: 4, min: 0, max: 5);
        await store.IncrementWithinAsync($"stock/{round}", by: 4, min: 0, max: 5);
    }
}
