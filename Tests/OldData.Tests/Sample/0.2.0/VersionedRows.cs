using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Versions, times to live, and a transaction over both groups.</summary>
internal sealed class VersionedRows() : StorePart("0.2.0")
{
    public override async Task WriteAsync(IKeyValueStore store, string round)
    {
        await store.PutAsync($"a/{round}/expiring", "later", timeToLive: Century);
        await store.Transaction().RequireAbsent($"a/{round}/paid").Put($"a/{round}/paid", "-5")
            .Put($"z/{round}/paid", "+5").Delete($"z/{round}/1").CommitAsync();
    }

    public override async Task DescribeAsync(IKeyValueStore store, List<string> lines)
    {
        await foreach (KeyValueEntry entry in store.ScanAsync(Bytes(""), PlainRows.End))
        {
            VersionedValue row = (await store.ReadAsync(entry.Key))!;
            lines.Add($"version {Show(entry.Key)} = {row.Version}{(row.TimeLeft is null ? "" : ", expires")}");
        }
    }
}
