using System.Buffers;
using System.Security.Cryptography;

namespace Orleans.Raft.Backups;

/// <summary>The secret with which backups are encrypted.</summary>
internal sealed class BackupKey
{
    private const int KeyBytes = 32;
    private const int MostFileBytes = 1024;

    private readonly byte[] _secret;

    private BackupKey(byte[] secret) => _secret = secret;

    /// <exception cref="BackupException">The file cannot be read, or holds no key.</exception>
    public static BackupKey Read(string path)
    {
        byte[] content = new byte[MostFileBytes];
        try
        {
            using FileStream file = File.OpenRead(path);
            content = content[..file.ReadAtLeast(content, content.Length, throwOnEndOfStream: false)];
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new BackupException("BadKey", $"the key file '{path}' cannot be read: {failure.Message}", failure);
        }
        return Parse(content) ?? throw new BackupException("BadKey", $"'{path}' holds no key; a key is {KeyBytes} "
            + $"random bytes, plain or in Base64 or hex, as `openssl rand -base64 {KeyBytes}` prints them");
    }

    /// <summary>Ignores a byte order mark and blanks around a key in text. Returns null if there is no key.</summary>
    public static BackupKey? Parse(byte[] content)
    {
        // Text of this length is a password, which is far easier to guess than random bytes.
        if (content.Length == KeyBytes) return System.Text.Ascii.IsValid(content) ? null : new BackupKey(content);
        using var reader = new StreamReader(new MemoryStream(content));
        string text = reader.ReadToEnd().Trim();
        byte[] secret = new byte[KeyBytes];
        int length;
        bool isRead = text.Length == 2 * KeyBytes
            ? Convert.FromHexString(text, secret, out _, out length) == OperationStatus.Done
            : Convert.TryFromBase64String(text, secret, out length);
        return isRead && length == KeyBytes ? new BackupKey(secret) : null;
    }

    /// <summary>Derives bytes that reveal nothing of this key, or of those for another file or purpose.</summary>
    public byte[] Derive(ReadOnlySpan<byte> salt, ReadOnlySpan<byte> purpose, int length)
    {
        byte[] derived = new byte[length];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, derived, salt, purpose);
        return derived;
    }
}
