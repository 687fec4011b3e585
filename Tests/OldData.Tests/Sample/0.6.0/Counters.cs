using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Increments, a renewed time to live, and a commit with a condition on a range.</summary>
internal sealed class Counters() : StorePart("0.6.0")
{
    public override async Task WriteAsync(IKeyValueStore store, string round)
    {
        await store.IncrementAsync("counter", by: round.Length);
        await store.RenewAsync($"a/{round}/2", Century);
        await store.TransactAsync(async transaction =>
            transaction.Put($"a/{round}/counted", $"{await transaction.CountAsync(KeyRange.Prefix($"z/{round}/"))}"));
    }

    public override async Task DescribeAsync(IKeyValueStore store, List<string> lines) =>
        lines.Add($"stamp z/ = {(await store.ScanWithStampAsync(KeyRange.Prefix("z/"))).Stamp}");
}
