using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Everything of a state on disk except its rows: for each column family its count, bytes and deadlines as varints,
/// and then the state in <see cref="SnapshotFormat"/> as if it had no rows.
/// </summary>
internal static class CheckpointHeader
{
    /// <param name="header">See <see cref="GroupState.Header"/>.</param>
    public static byte[] Encode(GroupStateSnapshot header, RowTotals[] totals)
    {
        var written = new ByteBuffer();
        foreach (RowTotals family in totals)
        {
            written.Varint((ulong)family.Count);
            written.Varint((ulong)family.Bytes);
            written.Varint((ulong)family.Deadlines);
        }
        using var encoder = new GroupStateEncoder(header);
        Span<byte> piece = stackalloc byte[4096];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece)) written.Bytes(piece[..filled]);
        return written.ToArray();
    }

    /// <param name="rowsOf">Makes the state's rows from their totals.</param>
    /// <exception cref="InvalidDataException">The header is malformed. The rows were disposed.</exception>
    public static GroupState Decode(
        ReadOnlySpan<byte> header, StoreLimits limits, FaultPoints faults, Func<RowTotals[], IRows> rowsOf)
    {
        var reader = new ByteReader(header);
        var totals = new RowTotals[IRows.Families];
        for (int i = 0; i < totals.Length; i++)
        {
            if (!reader.TryPositive(out long count) || !reader.TryPositive(out long bytes)
                || !reader.TryPositive(out long deadlines) || deadlines > count || bytes < count)
                throw new InvalidDataException("The totals of the checkpoint's rows are malformed.");
            totals[i] = new RowTotals(count, bytes, deadlines);
        }
        IRows rows = rowsOf(totals);
        try
        {
            var decoder = new GroupStateDecoder(limits, rows) { Faults = faults };
            decoder.Add(reader.Rest);
            return decoder.Complete();
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }
}
