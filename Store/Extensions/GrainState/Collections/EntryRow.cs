namespace Orleans.Raft.Extensions;

/// <summary>The row of one entry: a version, the length of the key's details, these, and the value.</summary>
/// <param name="KeyDetails">What the order of keys ignores, such as the kind of a date. Up to 255 bytes.</param>
/// <param name="Value">Is serialized as a state is.</param>
internal readonly record struct EntryRow(ReadOnlyMemory<byte> KeyDetails, ReadOnlyMemory<byte> Value)
{
    private const byte Version = 1;

    /// <param name="key">Only for the message.</param>
    public static EntryRow Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        row.Span is [Version, var length, ..] && 2 + length <= row.Length
            ? new EntryRow(row.Slice(2, length), row[(2 + length)..])
            : throw RowFormat.Unreadable(key);

    public byte[] Encode() => [Version, checked((byte)KeyDetails.Length), .. KeyDetails.Span, .. Value.Span];
}
