using System.Runtime.InteropServices;
using Orleans.Journaling;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Journaling;

/// <summary>
/// A journal's metadata. It has a version of its own, so changing it does not disturb the journal's writer. A journal
/// exists exactly if it has this row.
/// </summary>
/// <param name="FormatKey">Empty until the journal has content.</param>
internal sealed record CatalogRow(string Id, string FormatKey, Dictionary<string, string> Properties)
{
    private const int MostBytes = 64 << 10;

    /// <summary>The ETag is the row's random stamp and not its version, because a scan returns no versions.</summary>
    public static (CatalogRow Row, IJournalMetadata Metadata) Decode(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> head) =>
        RowFormat.Read(key, RecordHead.Decode(key, head).Value ?? throw RowFormat.Unreadable(key), reader =>
        {
            var row = new CatalogRow(ReadText(reader), ReadText(reader),
                reader.ReadList(static pair => (ReadText(pair), ReadText(pair))).ToDictionary(StringComparer.Ordinal));
            return (row, row.Describe(RecordHead.StampOf(head.Span)));
        });

    /// <summary>Checks and copies properties that a caller gives.</summary>
    public static Dictionary<string, string> Check(IReadOnlyDictionary<string, string>? properties) =>
        new(new JournalMetadata(null, null, properties).Properties, StringComparer.Ordinal);

    public IJournalMetadata Describe(long stamp) =>
        new JournalMetadata(FormatKey.Length == 0 ? null : FormatKey, $"{stamp:x16}", Properties);

    public byte[] Encode()
    {
        byte[] row = RowFormat.Write(writer =>
        {
            WriteText(writer, Id);
            WriteText(writer, FormatKey);
            writer.WriteList(Properties, property =>
            {
                WriteText(writer, property.Key);
                WriteText(writer, property.Value);
            });
        });
        return row.Length <= MostBytes
            ? row
            : throw new ArgumentException($"The metadata of the journal '{Id}' has {row.Length} bytes; at most "
                + $"{MostBytes} are allowed. Nothing was written.");
    }

    // UTF-8 could not hold half of a surrogate pair, which an id may contain.
    private static void WriteText(BinaryWriter writer, string text) =>
        writer.WriteRun(MemoryMarshal.AsBytes(text.AsSpan()));

    private static string ReadText(BinaryReader reader) => new(MemoryMarshal.Cast<byte, char>(reader.ReadRun()));
}
