namespace Orleans.Raft.Extensions;

/// <summary>The stored form of a reminder. It holds the grain's whole id, because its key may hold a shortened one.
/// </summary>
internal sealed record ReminderRow(
    byte[] GrainType, byte[] GrainKey, string Name, DateTime StartAt, TimeSpan Period, string ETag)
{
    public static ReminderRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, static reader => new ReminderRow(reader.ReadBlob(), reader.ReadBlob(),
            reader.ReadString(), DateTime.FromBinary(reader.ReadInt64()), TimeSpan.FromTicks(reader.ReadInt64()),
            reader.ReadString()));

    public DateTime DueAfter(DateTime now)
    {
        (long late, long period) = ((now - StartAt).Ticks, Period.Ticks);
        return late <= 0 || period <= 0
            ? StartAt
            : now.AddTicks(Math.Min(period - (late % period), (DateTime.MaxValue - now).Ticks));
    }

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteBlob(GrainType);
        writer.WriteBlob(GrainKey);
        writer.Write(Name);
        writer.Write(StartAt.ToBinary());
        writer.Write(Period.Ticks);
        writer.Write(ETag);
    });
}
