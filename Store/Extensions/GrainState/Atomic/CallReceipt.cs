using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The row that says how an atomic call has ended. It is part of the call's commit.</summary>
/// <param name="Fingerprint">See <see cref="CallIdentity"/>.</param>
internal sealed record CallReceipt(byte[] Fingerprint, byte[] Outcome)
{
    /// <summary>No release looks for states in this column family.</summary>
    public const ColumnFamily Family = ColumnFamily.Lock;

    public const int MaxOutcomeBytes = 256 << 10;

    /// <summary>Whether a row is a receipt, or says where those of a grain type lie.</summary>
    public static bool IsOfReceipts(ColumnFamily family, ReadOnlySpan<byte> key) => key.StartsWith("~orleans/"u8)
        && ProviderKeys.Describe(key.ToArray()).Split('/') switch
        {
            [_, "receipts", ..] => true,
            [_, "grains", _, _, _, _, _, _, "call" or "repeat" or "named", _] => family == Family,
            _ => false,
        };

    public static CallReceipt Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new CallReceipt(reader.ReadRun(), reader.ReadRun()));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteRun(Fingerprint);
        writer.WriteRun(Outcome);
    });
}
