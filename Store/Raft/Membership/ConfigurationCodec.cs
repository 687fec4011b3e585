using System.Text;

namespace Orleans.Raft.Core;

/// <summary>
/// Encodes a configuration: the format version (u8), the configuration's version, then the lists of voters, outgoing
/// voters and learners. A list is a count, then each member's id and node name (length and UTF-8). Numbers are varints.
/// Format 2 appends the highest replica id, and is used if no member has that id. Logs store these bytes, so every
/// format must stay readable.
/// </summary>
internal static class ConfigurationCodec
{
    private const byte FormatVersion = 1;
    private const byte VersionWithHighest = 2;

    // The id, the name's length and the shortest name take one byte each.
    private const int MemberBytesMin = 3;

    public static byte[] Encode(Configuration configuration)
    {
        var bytes = new List<byte> { configuration.RemembersHighest ? VersionWithHighest : FormatVersion };
        WriteVarint(bytes, configuration.Version);
        foreach (IReadOnlyList<Member> list in
            new[] { configuration.Voters, configuration.Outgoing, configuration.Learners })
        {
            WriteVarint(bytes, (ulong)list.Count);
            foreach (Member member in list)
            {
                byte[] name = Encoding.UTF8.GetBytes(member.Node.Value);
                WriteVarint(bytes, member.Id.Value);
                WriteVarint(bytes, (ulong)name.Length);
                bytes.AddRange(name);
            }
        }

        if (configuration.RemembersHighest) WriteVarint(bytes, configuration.HighestReplica.Value);
        return [.. bytes];
    }

    /// <summary>Reads the lists without checking that they form a valid configuration.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ulong version, out Member[][] lists, out ReplicaId highest)
    {
        lists = [[], [], []];
        highest = ReplicaId.None;
        var reader = new FieldReader(bytes);
        byte format = reader.ReadByte();
        bool isKnown = format is FormatVersion or VersionWithHighest;
        version = reader.ReadVarint();
        for (int list = 0; isKnown && list < lists.Length; list++)
            lists[list] = reader.ReadList(ReadMember, MemberBytesMin);

        if (isKnown && format == VersionWithHighest)
        {
            highest = new ReplicaId(reader.ReadVarint());
            isKnown = !highest.IsNone;
        }

        return isKnown && reader.IsComplete;
    }

    private static Member ReadMember(ref FieldReader reader) =>
        new(new ReplicaId(reader.ReadVarint()), new NodeName(reader.ReadText()));

    private static void WriteVarint(List<byte> bytes, ulong value)
    {
        for (; value >= 0x80; value >>= 7) bytes.Add((byte)(value | 0x80));
        bytes.Add((byte)value);
    }
}
