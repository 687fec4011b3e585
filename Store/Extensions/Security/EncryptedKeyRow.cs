using System.Security.Cryptography;

namespace Orleans.Raft.Extensions;

/// <summary>A <see cref="KeyRingRow"/> that is encrypted with a cluster's secret, by AES-256-GCM.</summary>
/// <remarks>
/// The row has the version 2, a byte for <see cref="IsInherited"/>, 8 bytes of <see cref="SecretText.Id"/>, a random
/// nonce, the tag and the encrypted row. The tag also covers the first three of these, and the row's key.
/// </remarks>
/// <param name="SecretId">The secret that decrypts the row.</param>
/// <param name="IsInherited">
/// Whether the row was stored in plain text or under another secret before. Older backups have it in that form.
/// </param>
internal sealed record EncryptedKeyRow(string SecretId, bool IsInherited)
{
    private const byte Version = 2;
    private const int NonceStart = 10, TagStart = NonceStart + 12, TagBytes = 16, TextStart = TagStart + TagBytes;

    /// <summary>Reads the start of a row, which needs no secret. Null if the row does not have this format.</summary>
    public static EncryptedKeyRow? Of(ReadOnlySpan<byte> row) => row is [Version, 0 or 1, ..] && row.Length > TextStart
        ? new EncryptedKeyRow(Convert.ToHexStringLower(row[2..NonceStart]), IsInherited: row[1] == 1)
        : null;

    public static byte[] Encrypt(SecretText secret, string key, ReadOnlySpan<byte> plain, bool isInherited)
    {
        byte[] row = new byte[TextStart + plain.Length];
        (row[0], row[1]) = (Version, isInherited ? (byte)1 : (byte)0);
        Convert.FromHexString(secret.Id).CopyTo(row.AsSpan(2..NonceStart));
        Span<byte> nonce = row.AsSpan(NonceStart..TagStart);
        RandomNumberGenerator.Fill(nonce);
        using AesGcm cipher = CipherOf(secret);
        cipher.Encrypt(nonce, plain, row.AsSpan(TextStart), row.AsSpan(TagStart..TextStart), ContextOf(key, row));
        return row;
    }

    /// <returns>Null if none of the secrets has encrypted the row.</returns>
    /// <exception cref="InvalidDataException">The row has another format, or was changed.</exception>
    public static byte[]? Decrypt(IEnumerable<SecretText> secrets, string key, ReadOnlySpan<byte> row)
    {
        EncryptedKeyRow head = Of(row) ?? throw RowFormat.Unreadable(ProviderKeys.Encode(key));
        if (secrets.FirstOrDefault(secret => secret.Id == head.SecretId) is not { } found) return null;
        byte[] plain = new byte[row.Length - TextStart];
        using AesGcm cipher = CipherOf(found);
        try
        {
            cipher.Decrypt(
                row[NonceStart..TagStart], row[TextStart..], row[TagStart..TextStart], plain, ContextOf(key, row));
            return plain;
        }
        catch (AuthenticationTagMismatchException)
        {
            throw RowFormat.Unreadable(ProviderKeys.Encode(key));
        }
    }

    private static AesGcm CipherOf(SecretText secret) => new(secret.DeriveKey("data-protection", 32), TagBytes);

    private static byte[] ContextOf(string key, ReadOnlySpan<byte> row) =>
        [.. row[..NonceStart], .. ProviderKeys.Encode(key)];
}
