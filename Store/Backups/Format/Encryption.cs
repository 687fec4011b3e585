using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.Backups;

/// <summary>The layout of an encrypted file, version 1.</summary>
/// <remarks>
/// Each file has an AES-256-GCM key of its own, which HKDF derives from the secret and the first 44 bytes. A segment's
/// nonce holds its number and whether it is the last, so segments cannot be swapped, dropped or added. The check tells
/// a wrong key from damage. The layout gives each field's size in bytes.
/// <code>
/// file    = magic 8, version 4, salt 32, check 16, segment* with 65,536 bytes, segment with fewer
/// segment = encrypted bytes, tag 16
/// </code>
/// </remarks>
internal static class Encryption
{
    public const int Version = 1;
    public const int SaltedBytes = 44;
    public const int HeaderBytes = SaltedBytes + 16;
    public const int SegmentBytes = 64 << 10;
    public const int TagBytes = 16;
    public const int StoredSegmentBytes = SegmentBytes + TagBytes;

    public static ReadOnlySpan<byte> Magic => "ORAFTENC"u8;

    public static byte[] NewHeader(BackupKey key, byte[]? salt)
    {
        byte[] salted = [.. Magic, Version, 0, 0, 0, .. salt ?? RandomNumberGenerator.GetBytes(32)];
        return [.. salted, .. CheckOf(key, salted)];
    }

    public static byte[] CheckOf(BackupKey key, ReadOnlySpan<byte> header) =>
        key.Derive(header[..SaltedBytes], "check"u8, HeaderBytes - SaltedBytes);

    public static AesGcm CipherOf(BackupKey key, ReadOnlySpan<byte> header) =>
        new(key.Derive(header[..SaltedBytes], "rows"u8, 32), TagBytes);

    public static byte[] NonceOf(long segment, int bytes)
    {
        byte[] nonce = new byte[12];
        BinaryPrimitives.WriteInt64LittleEndian(nonce, segment);
        nonce[^1] = bytes < SegmentBytes ? (byte)1 : (byte)0;
        return nonce;
    }
}

/// <summary>Encrypts a file while it is written.</summary>
/// <param name="write">Takes the next bytes of the encrypted file.</param>
/// <param name="salt">Only for tests that must repeat a file. Two files with one salt give away their content.</param>
internal sealed class Encryptor(BackupKey key, Func<ReadOnlyMemory<byte>, ValueTask> write, byte[]? salt = null)
{
    private readonly byte[] _header = Encryption.NewHeader(key, salt);
    private readonly byte[] _segment = new byte[Encryption.StoredSegmentBytes];
    private int _filled;
    private long _number;

    public async ValueTask WriteAsync(ReadOnlyMemory<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int count = Math.Min(bytes.Length, Encryption.SegmentBytes - _filled);
            bytes[..count].CopyTo(_segment.AsMemory(_filled));
            (bytes, _filled) = (bytes[count..], _filled + count);
            if (_filled == Encryption.SegmentBytes) await EndSegmentAsync();
        }
    }

    /// <summary>Writes the last segment.</summary>
    public ValueTask CompleteAsync() => EndSegmentAsync();

    private async ValueTask EndSegmentAsync()
    {
        if (_number == 0) await write(_header);
        using (AesGcm cipher = Encryption.CipherOf(key, _header))
        {
            cipher.Encrypt(Encryption.NonceOf(_number++, _filled), _segment.AsSpan(0, _filled),
                _segment.AsSpan(0, _filled), _segment.AsSpan(_filled, Encryption.TagBytes));
        }
        await write(_segment.AsMemory(0, _filled + Encryption.TagBytes));
        _filled = 0;
    }
}
