using System.Buffers.Binary;
using System.ComponentModel;

namespace Orleans.Raft.Storage;

/// <summary>
/// A note in front of a formation record, for data that version 0.1.0 does not know. Its layout is magic (4), whether
/// the note is binding (1), length (4), content.
/// </summary>
/// <remarks>
/// Version 0.1.0 refuses unknown files, kinds of record and fields, but it reads only the last formation record of its
/// log. So the log writes a note as a formation record of its own, directly before the real one and in the same batch.
/// Version 0.1.0 then opens the directory, and drops the note when it writes the record again. A binding note stays in
/// one piece with its record, so that version 0.1.0 refuses both.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FormationNote
{
    private const int BindingOffset = 4;
    private const int LengthOffset = 5;
    private const int HeaderBytes = 9;

    /// <summary>A formation record begins with its version, which is never 255.</summary>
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

    /// <summary>How many bytes at the start the log writes as a record of their own; 0 if none.</summary>
    internal static int SeparateBytes(ReadOnlySpan<byte> formation) =>
        LengthOf(formation) is > 0 and var end && formation[BindingOffset] == 0 ? end : 0;

    /// <summary>Whether a record of the log is only a note, which belongs to the next record.</summary>
    internal static bool IsSeparate(ReadOnlySpan<byte> record) =>
        !record.IsEmpty && SeparateBytes(record) == record.Length;

    private static int LengthOf(ReadOnlySpan<byte> formation)
    {
        if (formation.Length < HeaderBytes || !formation.StartsWith(Magic)) return 0;
        int length = BinaryPrimitives.ReadInt32LittleEndian(formation[LengthOffset..]);
        return length >= 0 && length <= formation.Length - HeaderBytes ? HeaderBytes + length : 0;
    }
}
