using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Puts, appends, deletes and swaps, in both groups and in all column families.</summary>
internal sealed class PlainRows() : StorePart("0.1.0")
{
    /// <summary>The providers' rows lie above this key. Their own parts read them.</summary>
    public static readonly byte[] End = Bytes("~");

    public override async Task WriteAsync(IKeyValueStore store, string round)
    {
        foreach (string side in (string[])["a", "z"])
        {
            for (int i = 0; i < 6; i++) await store.PutAsync(Bytes($"{side}/{round}/{i}"), Bytes($"value-{i}"));
            await store.DeleteAsync(Bytes($"{side}/early/{round.Length}"));
            await store.AppendAsync(Bytes($"{side}/appended"), Bytes($"{round};"));
            await store.CompareAndSetAsync(Bytes($"{side}/{round}/0"), Bytes("value-0"), Bytes("swapped"));
            await store.PutAsync(Bytes($"{side}/{round}/empty"), Bytes(""));
            await store.PutAsync(Bytes($"{side}/{round}/é"), new byte[] { 0, 255, 128 });
            await store.PutAsync(Bytes($"{side}/{round}"), Bytes("lock"), ColumnFamily.Lock);
            await store.PutAsync(Bytes($"{side}/{round}"), Bytes("write"), ColumnFamily.Write);
        }
    }

    public override async Task DescribeAsync(IKeyValueStore store, List<string> lines)
    {
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
            await foreach (KeyValueEntry row in store.ScanAsync(Bytes(""), End, new ScanOptions { Family = family }))
                lines.Add($"row {family} {Show(row.Key)} = {Show(row.Value)}");
    }
}
