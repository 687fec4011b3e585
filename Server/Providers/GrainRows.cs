using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The stored form of reminders and registrations. Each row holds the grain's full id, because its key may
/// hold only a shortened one.</summary>
internal static class GrainRows
{
    public static byte[] Encode(ReminderEntry reminder, string etag) => RowFormat.Write(writer =>
    {
        Write(writer, reminder.GrainId);
        writer.Write(reminder.ReminderName);
        writer.Write(reminder.StartAt.ToBinary());
        writer.Write(reminder.Period.Ticks);
        writer.Write(etag);
    });

    public static ReminderEntry DecodeReminder(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, static reader => new ReminderEntry
        {
            GrainId = ReadGrainId(reader),
            ReminderName = reader.ReadString(),
            StartAt = DateTime.FromBinary(reader.ReadInt64()),
            Period = TimeSpan.FromTicks(reader.ReadInt64()),
            ETag = reader.ReadString(),
        });

    public static byte[] Encode(GrainAddress address)
    {
        SiloAddress silo = address.SiloAddress
            ?? throw new ArgumentException($"The address of {address.GrainId} names no silo.", nameof(address));
        return RowFormat.Write(writer =>
        {
            Write(writer, address.GrainId);
            writer.Write(address.ActivationId.ToParsableString());
            writer.Write(silo.ToParsableString());
            writer.Write(address.MembershipVersion.Value);
        });
    }

    public static GrainAddress DecodeAddress(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, static reader => new GrainAddress
        {
            GrainId = ReadGrainId(reader),
            ActivationId = ActivationId.FromParsableString(reader.ReadString()),
            SiloAddress = SiloAddress.FromParsableString(reader.ReadString()),
            MembershipVersion = new MembershipVersion(reader.ReadInt64()),
        });

    private static void Write(BinaryWriter writer, GrainId grain)
    {
        writer.WriteBlob(grain.Type.AsSpan());
        writer.WriteBlob(grain.Key.AsSpan());
    }

    private static GrainId ReadGrainId(BinaryReader reader) =>
        new(new GrainType(reader.ReadBlob()), new IdSpan(reader.ReadBlob()));
}
