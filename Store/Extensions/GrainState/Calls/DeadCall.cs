namespace Orleans.Raft.Extensions;

/// <summary>The dead letter of a staged call: its target has refused it, and its sender is not told.</summary>
internal sealed record DeadCall(StagedCall Call, DateTimeOffset RefusedAt, CallFailure Failure)
{
    /// <summary>The end of the letter's key, if its row cannot be read. All its other parts are then made up.</summary>
    public string? DamagedId { get; private init; }

    public string Id => DamagedId ?? Call.Id;

    /// <summary>Stands for a row that cannot be read, so that an operator can see it and discard it.</summary>
    public static DeadCall OfDamaged(string id, InvalidDataException damage) =>
        new(new(new("?", "?"), new("?", "?"), new("?", [])), DateTimeOffset.UnixEpoch, CallFailure.Of(damage))
        {
            DamagedId = id,
        };

    public static DeadCall Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => RowFormat.Read(
        key, row, reader => new DeadCall(StagedCall.Read(reader), reader.ReadTime(), CallFailure.Read(reader)));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        Call.Write(writer);
        writer.WriteTime(RefusedAt);
        Failure.Write(writer);
    });
}
