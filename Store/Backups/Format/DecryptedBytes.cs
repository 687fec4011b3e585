using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Raft.Backups;

/// <summary>The content of a file with <see cref="Encryption"/>. It hands out only bytes that it has authenticated.
/// </summary>
internal sealed class DecryptedBytes : IBackupBytes
{
    private readonly IBackupBytes _stored;
    private readonly BackupKey _key;
    private readonly byte[] _header;

    private DecryptedBytes(IBackupBytes stored, BackupKey key, byte[] header)
    {
        (_stored, _key, _header) = (stored, key, header);
        (long whole, long rest) = Math.DivRem(stored.Length - header.Length, Encryption.StoredSegmentBytes);
        if (rest < Encryption.TagBytes) throw Damaged("it is cut short");
        Length = (whole * Encryption.SegmentBytes) + rest - Encryption.TagBytes;
    }

    public string Name => _stored.Name;

    public long Length { get; }

    /// <summary>Returns a file's content. It must be encrypted exactly if there is a key.</summary>
    /// <exception cref="BackupException">The key does not fit the file.</exception>
    public static async Task<IBackupBytes> OpenAsync(IBackupBytes stored, BackupKey? key, CancellationToken token)
    {
        byte[] header = new byte[Math.Min(stored.Length, Encryption.HeaderBytes)];
        await stored.ReadAsync(0, header, token);
        if (!header.AsSpan().StartsWith(Encryption.Magic))
        {
            // Otherwise anybody who can write to the place could put in a backup of their own.
            return key is null || !header.AsSpan().StartsWith(BackupFormat.Magic) ? stored : throw new BackupException(
                "BadKey", $"'{stored.Name}' is not encrypted; leave out the key file to read it");
        }
        if (header.Length < Encryption.HeaderBytes)
            throw BackupException.Damaged($"'{stored.Name}' is cut short");
        if (BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(Encryption.Magic.Length)) != Encryption.Version)
            throw new BackupException("BadBackup",
                $"'{stored.Name}' has an encryption that this program does not know; use the program that wrote it");
        if (key is null) throw new BackupException("BadKey", $"'{stored.Name}' is encrypted; name its key file");
        return CryptographicOperations.FixedTimeEquals(
            Encryption.CheckOf(key, header), header.AsSpan(Encryption.SaltedBytes))
            ? new DecryptedBytes(stored, key, header)
            : throw new BackupException("BadKey",
                $"'{stored.Name}' was encrypted with another key, or its first bytes are damaged");
    }

    public async Task ReadAsync(long position, Memory<byte> target, CancellationToken token)
    {
        long first = position / Encryption.SegmentBytes, end = position + target.Length;
        // A read up to the end includes the last segment even if that is empty, because it proves that this is the end.
        long last = (end == Length ? end : end - 1) / Encryption.SegmentBytes;
        long offset = _header.Length + (first * Encryption.StoredSegmentBytes);
        int count = (int)Math.Min((last - first + 1) * Encryption.StoredSegmentBytes, _stored.Length - offset);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(count);
        await _stored.ReadAsync(offset, buffer.AsMemory(0, count), token);
        Decrypt(buffer.AsSpan(0, count), first, (int)(position % Encryption.SegmentBytes), target.Span);
        ArrayPool<byte>.Shared.Return(buffer, clearArray: true);
    }

    private void Decrypt(Span<byte> segments, long number, int skipped, Span<byte> target)
    {
        using AesGcm cipher = Encryption.CipherOf(_key, _header);
        for (; !segments.IsEmpty; number++, skipped = 0)
        {
            Span<byte> content =
                segments[..(Math.Min(segments.Length, Encryption.StoredSegmentBytes) - Encryption.TagBytes)];
            try
            {
                cipher.Decrypt(Encryption.NonceOf(number, content.Length), content,
                    segments.Slice(content.Length, Encryption.TagBytes), content);
            }
            catch (AuthenticationTagMismatchException)
            {
                throw Damaged($"segment {number} is not as it was written");
            }
            int wanted = Math.Min(content.Length - skipped, target.Length);
            content.Slice(skipped, wanted).CopyTo(target);
            target = target[wanted..];
            segments = segments[(content.Length + Encryption.TagBytes)..];
        }
    }

    private BackupException Damaged(string why) => BackupException.Damaged($"'{Name}' is damaged: {why}");
}
