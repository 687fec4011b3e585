using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>An increment that gives its new key a time to live.</summary>
internal sealed class ExpiringCounters() : StorePart("0.7.0")
{
    public override Task WriteAsync(IKeyValueStore store, string round) =>
        store.IncrementAsync($"limit/{round}", by: 3, timeToLive: Century);
}
