using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>Has a gateway encrypt and decrypt the keys of Data Protection.</summary>
internal sealed class RemoteKeyRingCipher(IGrainFactory grains) : IKeyRingCipher
{
    private const int MaxAttempts = 4;

    /// <summary>
    /// A client cannot choose its gateway. Each attempt has another key, and so may reach another one.
    /// </summary>
    private const int Routers = 64;

    /// <summary>Stays the same for as long as its gateway answers.</summary>
    private int _router;

    public Task<byte[]> EncryptAsync(string key, byte[] row, CancellationToken token) =>
        AskAsync(gateway => gateway.Encrypt(key, row), token);

    public Task<byte[]?> DecryptAsync(string key, byte[] row, CancellationToken token) =>
        AskAsync(gateway => gateway.Decrypt(key, row), token);

    private async Task<T> AskAsync<T>(Func<IKeyRingGrain, Task<T>> call, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                IKeyRingGrain gateway = grains.GetGrain<IKeyRingGrain>(Volatile.Read(ref _router) & (Routers - 1));
                return await call(gateway).WaitAsync(token);
            }
            catch (Exception failure) when (failure.IsOfTransport())
            {
                Interlocked.Increment(ref _router);
                if (attempt == MaxAttempts)
                    throw new UnavailableException("No silo has answered a call for the keys of Data Protection.");
            }
        }
    }
}
