namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Encrypts and decrypts the keys of Data Protection for a client, which does not know the cluster's secret. Its caller
/// can forge logins, so a client that may only read must never call it. The <see cref="IRouterGrain"/> grain also
/// implements this interface.
/// </summary>
[Alias("Orleans.Raft.IKeyRingGrain")]
internal interface IKeyRingGrain : IGrainWithIntegerKey
{
    /// <summary>Returns the row to store, which is the given one while the cluster does not encrypt.</summary>
    [Alias("Encrypt"), StoreCall(CallKind.Write), ResponseTimeout("00:00:15")]
    Task<byte[]> Encrypt(string key, byte[] row);

    /// <summary>Returns null if the silo lacks the row's secret.</summary>
    [Alias("Decrypt"), StoreCall(CallKind.Write), ResponseTimeout("00:00:05")]
    Task<byte[]?> Decrypt(string key, byte[] row);
}
