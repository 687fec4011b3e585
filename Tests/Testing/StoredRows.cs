using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Testing;

/// <summary>Looks at the rows of a state directly.</summary>
internal static class StoredRows
{
    /// <summary>The array that a state in memory keeps for a value, not a copy; null if the key is missing.</summary>
    public static byte[]? ArrayOf(GroupState state, ReadOnlySpan<byte> key) =>
        ((MemoryRows)state.Rows)[ColumnFamily.Default].TryGet(key, out byte[]? value) ? value : null;

    /// <summary>A copy of a state in memory, which its node does not count and which needs no disposal.</summary>
    public static GroupStateSnapshot Detach(GroupState state)
    {
        using GroupStateSnapshot loan = state.Lend();
        using var encoder = new GroupStateEncoder(loan);
        var decoder = new GroupStateDecoder(state.Limits);
        byte[] piece = new byte[4096];
        for (int filled = encoder.Fill(piece); filled > 0; filled = encoder.Fill(piece))
            decoder.Add(piece.AsSpan(0, filled));
        return decoder.Complete().Snapshot();
    }
}
