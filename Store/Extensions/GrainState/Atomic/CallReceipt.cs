using System.Buffers.Binary;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>What the receipt of a named call says about its name.</summary>
/// <param name="IsOpen">Whether the call has ended in an outage, so that a later call with the name runs.</param>
/// <param name="Invocation">The <see cref="CallIdentity.Invocation"/> that has stored the receipt.</param>
internal sealed record NameUse(UInt128 ArgumentHash, bool IsOpen, ulong Invocation = 0);

/// <summary>The row that says how an atomic call has ended. It is part of the call's commit.</summary>
/// <remarks>
/// A <see cref="NameUse"/> is stored behind the outcome, in the same run of bytes. There a silo of 0.8.0 ignores it,
/// whereas it would refuse a row with another field. An outcome in Orleans' format never ends as that part does.
/// </remarks>
/// <param name="Fingerprint">See <see cref="CallIdentity"/>.</param>
internal sealed record CallReceipt(byte[] Fingerprint, byte[] Outcome)
{
    /// <summary>No release looks for states in this column family.</summary>
    public const ColumnFamily Family = ColumnFamily.Lock;

    public const int MaxOutcomeBytes = 256 << 10;

    private const int ArgumentHashBytes = 16, HashBytes = ArgumentHashBytes + sizeof(ulong);

    /// <summary>Null for a call without a name, and in the receipts of 0.8.0.</summary>
    public NameUse? Name { get; init; }

    /// <summary>
    /// The last bytes of a name's part, which follow its hashes and whether it is open. The digit is its version.
    /// </summary>
    private static ReadOnlySpan<byte> NameEnd => "name2"u8;

    /// <summary>Whether a row is a receipt, or says where those of a grain type lie.</summary>
    public static bool IsOfReceipts(ColumnFamily family, ReadOnlySpan<byte> key) => key.StartsWith("~orleans/"u8)
        && ProviderKeys.Describe(key.ToArray()).Split('/') switch
        {
            [_, "receipts", ..] => true,
            [_, "grains", _, _, _, _, _, _, "call" or "repeat" or "named", _] => family == Family,
            _ => false,
        };

    public static CallReceipt Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        CallReceipt whole = RowFormat.Read(key, row, reader => new CallReceipt(reader.ReadRun(), reader.ReadRun()));
        if (!whole.Outcome.AsSpan().EndsWith(NameEnd)) return whole;
        int start = whole.Outcome.Length - HashBytes - 1 - NameEnd.Length;
        if (start < 0 || whole.Outcome[start + HashBytes] > 1) throw RowFormat.Unreadable(key);
        ReadOnlySpan<byte> hashes = whole.Outcome.AsSpan(start, HashBytes);
        UInt128 hash = BinaryPrimitives.ReadUInt128LittleEndian(hashes);
        ulong invocation = BinaryPrimitives.ReadUInt64LittleEndian(hashes[ArgumentHashBytes..]);
        bool isOpen = whole.Outcome[start + HashBytes] == 1;
        return whole with { Outcome = whole.Outcome[..start], Name = new NameUse(hash, isOpen, invocation) };
    }

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteRun(Fingerprint);
        writer.WriteRun(Name is null ? Outcome : OutcomeWith(Name));
    });

    private byte[] OutcomeWith(NameUse name)
    {
        Span<byte> hash = stackalloc byte[HashBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(hash, name.ArgumentHash);
        BinaryPrimitives.WriteUInt64LittleEndian(hash[ArgumentHashBytes..], name.Invocation);
        return [.. Outcome, .. hash, name.IsOpen ? (byte)1 : (byte)0, .. NameEnd];
    }
}
