using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The text with which a caller continues after a page: the last key, and a checksum of it and the collection's name.
/// Without the checksum, most words would be keys, and a mistaken cursor would look like the end of the collection.
/// </summary>
internal static class EntryCursor
{
    private const int MaxLength = 2048;

    /// <param name="collection">Its name, as a part of a key.</param>
    public static string Encode(string collection, ReadOnlySpan<byte> key)
    {
        byte[] bytes = [.. key, .. stackalloc byte[sizeof(uint)]];
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(key.Length), Checksum(collection, key));
        return Base64Url.EncodeToString(bytes);
    }

    /// <returns>The key; null if the text is no cursor of this collection.</returns>
    public static byte[]? Decode(string collection, string cursor)
    {
        if (cursor.Length > MaxLength || !Base64Url.IsValid(cursor, out int length) || length <= sizeof(uint)) return null;
        byte[] bytes = Base64Url.DecodeFromChars(cursor), key = bytes[..^sizeof(uint)];
        uint stored = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(key.Length));
        return stored == Checksum(collection, key) ? key : null;
    }

    private static uint Checksum(string collection, ReadOnlySpan<byte> key) =>
        Crc32C.Append(Crc32C.Compute(Encoding.UTF8.GetBytes(collection)), key);
}
