namespace Orleans.Raft.Extensions;

/// <summary>The dead letter of a staged call: its target has refused it, and its sender is not told.</summary>
internal sealed record DeadCall(StagedCall Call, DateTimeOffset RefusedAt, CallFailure Failure)
{
    public static DeadCall Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(
        key, row, reader => new DeadCall(StagedCall.Read(reader), reader.ReadTime(), CallFailure.Read(reader)));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        Call.Write(writer);
        writer.WriteTime(RefusedAt);
        Failure.Write(writer);
    });
}
