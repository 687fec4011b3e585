using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Range deletes and queues.</summary>
internal sealed class RangeRows() : StorePart("0.3.0")
{
    public override async Task WriteAsync(IKeyValueStore store, string round)
    {
        for (int i = 0; i < 3; i++)
        {
            await store.PutAsync($"a/{round}/deleted/{i}", "gone");
            await store.EnqueueAsync(Bytes("queue/"), Bytes($"{round} {i}"));
        }
        await store.DeleteRangeAsync(KeyRange.Prefix($"a/{round}/deleted/"));
    }
}
