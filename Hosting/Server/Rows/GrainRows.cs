using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The stored form of reminders and registrations. Each row holds the grain's full id, because its key may
/// hold only a shortened one.</summary>
internal static class GrainRows
{
    public static byte[] Encode(ReminderEntry reminder, string etag) => new ReminderRow(
        reminder.GrainId.Type.AsSpan().ToArray(), reminder.GrainId.Key.AsSpan().ToArray(), reminder.ReminderName,
        reminder.StartAt, reminder.Period, etag).Encode();

    public static ReminderEntry DecodeReminder(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row)
    {
        var reminder = ReminderRow.Decode(key, row);
        return new ReminderEntry
        {
            GrainId = new(new GrainType(reminder.GrainType), new IdSpan(reminder.GrainKey)),
            ReminderName = reminder.Name,
            StartAt = reminder.StartAt,
            Period = reminder.Period,
            ETag = reminder.ETag,
        };
    }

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
