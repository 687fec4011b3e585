using System.Text;

namespace Orleans.Raft.KeyValue;

internal enum FillStatus : byte
{
    /// <summary>Ask again.</summary>
    Running,

    /// <summary>A majority has the rows on its disks, and no longer needs the backup.</summary>
    Stored,

    /// <summary>The group does not own the whole range.</summary>
    WrongRange,

    /// <summary>Another silo has finished the restore.</summary>
    Ended,

    NoSpace,
}

/// <summary>A leader's answer to a <see cref="RowFill"/> that came as the batch of <see cref="RequestKind.Maintain"/>.</summary>
/// <param name="Rows">How many of the fill's rows the leader has read.</param>
/// <param name="Detail">The reason of <see cref="FillStatus.NoSpace"/>, or the descriptor for a wrong range.</param>
internal readonly record struct FillAnswer(FillStatus Status, long Rows = 0, ReadOnlyMemory<byte> Detail = default)
{
    public string Reason => Encoding.UTF8.GetString(Detail.Span);

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static FillAnswer Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return reader.TryByte(out byte status) && Enum.IsDefined((FillStatus)status) && reader.TryPositive(out long rows)
            ? new FillAnswer((FillStatus)status, rows, reader.Rest.ToArray())
            : throw new InvalidDataException("The answer to a fill is malformed.");
    }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte((byte)Status);
        buffer.Varint((ulong)Rows);
        buffer.Bytes(Detail.Span);
        return buffer.ToArray();
    }
}
