using System.Buffers.Binary;

namespace Orleans.Raft.Core;

/// <summary>
/// A prefix that adds data to a formation record. The layout is: magic (4 bytes), a "binding" flag (1), length (4),
/// content. A note is binding if a program that cannot read it must refuse the directory.
/// </summary>
/// <remarks>
/// The log writes a binding note as part of the real record. It writes any other note as a separate formation record,
/// directly before the real one and in the same batch, so a reader that takes only the last record skips it.
/// </remarks>
internal static class FormationNote
{
    private const int BindingOffset = 4;
    private const int LengthOffset = 5;
    private const int HeaderBytes = 9;

    /// <summary>
    /// Distinguishes a note from a formation record, whose first byte is its version and is never 255.
    /// </summary>
    private static ReadOnlySpan<byte> Magic => [0xff, (byte)'N', (byte)'T', 1];

    /// <summary>Puts a note in front of a record.</summary>
    public static byte[] Attach(ReadOnlySpan<byte> content, bool isBinding, ReadOnlySpan<byte> record)
    {
        byte[] formation = [.. Magic, isBinding ? (byte)1 : (byte)0, 0, 0, 0, 0, .. content, .. record];
        BinaryPrimitives.WriteInt32LittleEndian(formation.AsSpan(LengthOffset), content.Length);
        return formation;
    }

    /// <summary>Undoes <see cref="Attach"/>. The content is null if there is no whole note.</summary>
    public static (byte[]? Content, byte[] Record) Detach(byte[] formation) => LengthOf(formation) is > 0 and var end
        ? (formation[HeaderBytes..end], formation[end..])
        : (null, formation);

    /// <summary>
    /// The length of a leading non-binding note, which the log writes as a separate record; 0 if there is none.
    /// </summary>
    public static int SeparateBytes(ReadOnlySpan<byte> formation) =>
        LengthOf(formation) is > 0 and var end && formation[BindingOffset] == 0 ? end : 0;

    /// <summary>Whether a record of the log is only a note, which belongs to the next record.</summary>
    public static bool IsSeparate(ReadOnlySpan<byte> record) =>
        !record.IsEmpty && SeparateBytes(record) == record.Length;

    private static int LengthOf(ReadOnlySpan<byte> formation)
    {
        if (formation.Length < HeaderBytes || !formation.StartsWith(Magic)) return 0;
        int length = BinaryPrimitives.ReadInt32LittleEndian(formation[LengthOffset..]);
        return length >= 0 && length <= formation.Length - HeaderBytes ? HeaderBytes + length : 0;
    }
}
