namespace Orleans.Raft.Extensions;

/// <summary>
/// Encrypts and decrypts the rows of key rings with the cluster's secret. A client does not know the secret, so it asks
/// a silo. The embedded store has no such service.
/// </summary>
internal interface IKeyRingCipher
{
    /// <summary>Returns the row to store: the given one if the cluster has no secret, or is still open.</summary>
    Task<byte[]> EncryptAsync(string key, byte[] row, CancellationToken token);

    /// <summary>Decrypts an <see cref="EncryptedKeyRow"/>. Null if the cluster lacks the row's secret.</summary>
    /// <exception cref="InvalidDataException">The row is damaged.</exception>
    Task<byte[]?> DecryptAsync(string key, byte[] row, CancellationToken token);
}
