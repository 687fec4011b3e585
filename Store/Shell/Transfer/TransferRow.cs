using System.Buffers;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>A row of a file; owns its bytes.</summary>
/// <param name="TimeToLive">Null if the row never expires.</param>
internal readonly record struct TransferRow(
    ColumnFamily Family, ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value, TimeSpan? TimeToLive = null);

/// <summary>A line cannot be parsed as a row; the message says why.</summary>
/// <param name="line">The number of the line, from 1; null for the line that was read last.</param>
internal sealed class BadLineException(string message, long? line = null) : Exception(message)
{
    public long? Line { get; } = line;
}

/// <summary>A file format with one row per line.</summary>
internal interface ITransferFormat
{
    /// <summary>Appends a row with its newline.</summary>
    void Append(IBufferWriter<byte> output, in TransferRow row);

    /// <summary>Reads a line without its newline.</summary>
    /// <exception cref="BadLineException">The line is not a valid row.</exception>
    TransferRow Parse(ReadOnlySpan<byte> line);
}

internal static class TransferFormats
{
    /// <summary>The longest line of a file. It can hold a value of 1 MiB in which every byte is escaped.</summary>
    public const int LineMaxBytes = 16 * 1024 * 1024;

    public const string RowsHelp = """
        tsv: key<TAB>value, and <TAB>family where it is not default; bytes are escaped as in the shell's output.
        ndjson: one object in each line: {"key":"k","value":"v","cf":"default"}; key_b64 and value_b64 (base64) where
        the bytes are not UTF-8; cf may be left out.
        A row that expires has the seconds that it has left: in tsv a fourth column ttl=600, in ndjson "ttl":600.
        """;

    /// <summary>The format for an export: the one that the user names, or else the one that fits the file's
    /// name.</summary>
    public static ITransferFormat Choose(string path, Word? asked)
    {
        if (asked is { } word)
        {
            if (word.Equals("tsv"u8)) return new TsvFormat();
            if (word.Equals("ndjson"u8)) return new NdjsonFormat();
            throw new ShellException("BadOption", $"--format is tsv or ndjson, not {word.Quoted}; use one of them");
        }
        return IsNamedNdjson(path) ? new NdjsonFormat() : new TsvFormat();
    }

    public static bool IsNamedNdjson(string path) =>
        Path.GetExtension(path).ToUpperInvariant() is ".NDJSON" or ".JSONL";
}
