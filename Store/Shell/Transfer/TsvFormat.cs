using System.Buffers;
using System.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>
/// A key, a tab and a value in each line. A third column has the family if it is not the default one, or if a fourth
/// column follows with the time to live.
/// </summary>
internal sealed class TsvFormat : ITransferFormat
{
    private static ReadOnlySpan<byte> ByteOrderMark => "\uFEFF"u8;

    private static ReadOnlySpan<byte> TimeColumn => "\tttl="u8;

    public void Append(IBufferWriter<byte> output, in TransferRow row)
    {
        ReadOnlySpan<byte> key = row.Key.Span;
        if (key.StartsWith(ByteOrderMark))
        {
            // At the start of a file, these bytes would be read as the file's byte-order mark.
            output.Write(@"\xef\xbb\xbf"u8);
            key = key[ByteOrderMark.Length..];
        }
        else if (CsvHeader.NamesKeyAndValue(row) || CsvHeader.LooksQuoted(row))
        {
            // An import would take this row for a header, or its quotes for those of a spreadsheet.
            output.Write(Encoding.ASCII.GetBytes($@"\x{key[0]:x2}"));
            key = key[1..];
        }
        ByteText.Append(output, key);
        output.Write("\t"u8);
        ByteText.Append(output, row.Value.Span);
        if (row.Family != ColumnFamily.Default || row.TimeToLive is not null)
        {
            output.Write("\t"u8);
            output.Write(Encoding.ASCII.GetBytes(Families.Name(row.Family)));
        }
        if (row.TimeToLive is { } time) output.Write([.. TimeColumn, .. SecondsText.Of(time)]);
        output.Write("\n"u8);
    }

    public TransferRow Parse(ReadOnlySpan<byte> line)
    {
        if (line.EndsWith("\r"u8)) line = line[..^1];
        int tab = line.IndexOf((byte)'\t');
        if (tab < 0) throw new BadLineException(line.IsEmpty ? "the line is empty" : "no tab between key and value");
        ReadOnlySpan<byte> value = line[(tab + 1)..];
        ColumnFamily family = ColumnFamily.Default;
        TimeSpan? timeToLive = null;
        int secondTab = value.IndexOf((byte)'\t');
        if (secondTab >= 0)
        {
            ReadOnlySpan<byte> name = value[(secondTab + 1)..];
            if (name.IndexOf((byte)'\t') is >= 0 and var thirdTab)
            {
                if (!name[thirdTab..].StartsWith(TimeColumn))
                    throw new BadLineException("more than three columns, and no ttl=; write a tab in a value as \\t");
                timeToLive = SecondsText.Parse(name[(thirdTab + TimeColumn.Length)..]);
                name = name[..thirdTab];
            }
            // A spreadsheet may end each line with a tab.
            if (!name.IsEmpty && !Families.TryParse(name, out family))
            {
                throw new BadLineException($"'{ByteText.Escape(name)}' is not a column family; use {Families.Names}");
            }
            value = value[..secondTab];
        }
        byte[] bytes = new byte[tab + value.Length]; // Key and value share an array to save an allocation.
        return new TransferRow(family, Unescape(line[..tab], bytes.AsMemory(0, tab), "key"),
            Unescape(value, bytes.AsMemory(tab), "value"), timeToLive);
    }

    private static ReadOnlyMemory<byte> Unescape(ReadOnlySpan<byte> text, Memory<byte> bytes, string what) =>
        ByteText.TryUnescape(text, bytes.Span, out int length, out int errorOffset, out string? problem)
            ? bytes[..length]
            : throw new BadLineException($"the {what}, at its byte {errorOffset + 1}: {problem}");
}
