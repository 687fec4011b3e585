using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Keeps each cache entry as a record with a time to live.</summary>
internal sealed partial class RaftDistributedCache(
    IKeyValueStore store, OrleansRaftCacheOptions settings, TimeProvider time,
        ILogger? logger = null) : IBufferDistributedCache
{
    private readonly RecordStore _records = new(store);
    private readonly string _prefix = ProviderKeys.Prefix("cache", settings.InstanceName);
    private int _hasWarned;

    public byte[]? Get(string key) => ReadBlocking(() => GetAsync(key));

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAndRenewAsync(KeyOf(key), token))?.ToArray();

    public bool TryGet(string key, IBufferWriter<byte> destination) =>
        ReadBlocking(() => TryGetAsync(key, destination).AsTask());

    public async ValueTask<bool> TryGetAsync(
        string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await ReadAndRenewAsync(KeyOf(key), token) is not { } value) return false;
        destination.Write(value.Span);
        return true;
    }

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        Blocking.Run(() => SetAsync(key, value, options));

    public Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return SetAsync(key, new ReadOnlySequence<byte>(value), options, token).AsTask();
    }

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        Blocking.Run(() => SetAsync(key, value, options).AsTask());

    public async ValueTask SetAsync(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options,
        CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (value.Length > settings.MaxValueBytes)
        {
            throw new ArgumentException($"The value has {value.Length} bytes; {nameof(OrleansRaftCacheOptions)}."
                + $"{nameof(settings.MaxValueBytes)} allows {settings.MaxValueBytes}.", nameof(value));
        }
        DateTimeOffset now = time.GetUtcNow();
        var expiry = CacheExpiry.Of(options, now);
        byte[] entry = new byte[CacheExpiry.Bytes + value.Length];
        expiry.Write(entry);
        value.CopyTo(entry.AsSpan(CacheExpiry.Bytes));
        await _records.OverwriteAsync(KeyOf(key), entry, expiry.TimeToLive(now), token);
    }

    public void Refresh(string key) => Blocking.Run(() => RefreshAsync(key));

    public Task RefreshAsync(string key, CancellationToken token = default) => ReadAndRenewAsync(KeyOf(key), token);

    public void Remove(string key) => Blocking.Run(() => RemoveAsync(key));

    public Task RemoveAsync(string key, CancellationToken token = default) =>
        store.DeleteAsync(KeyOf(key), cancellationToken: token);

    [LoggerMessage(743, LogLevel.Warning, "The cache was read synchronously, which blocks a thread until the store "
        + "answers. Under load that starves the thread pool, and a silo can be declared dead. Call GetAsync instead, "
        + "or await HttpContext.Session.LoadAsync() before a request uses its session. This is logged only once.")]
    private static partial void LogBlockingRead(ILogger logger);

    private T ReadBlocking<T>(Func<Task<T>> read)
    {
        if (logger is not null && Interlocked.Exchange(ref _hasWarned, 1) == 0) LogBlockingRead(logger);
        return Blocking.Run(read);
    }

    private async Task<ReadOnlyMemory<byte>?> ReadAndRenewAsync(byte[] key, CancellationToken token)
    {
        if (await _records.ReadAsync(key, token) is not { Value: { } entry, Head: var head }) return null;
        if (entry.Length < CacheExpiry.Bytes) throw RowFormat.Unreadable(key);
        var expiry = CacheExpiry.Read(entry.Span);
        DateTimeOffset now = time.GetUtcNow();
        TimeSpan? timeToLive = expiry.TimeToLive(now);
        // Check the expiry here too: the store removes expired rows a little late, and its clock stands still while the
        // cluster is down.
        if (head.TimeLeft <= TimeSpan.Zero || timeToLive <= TimeSpan.Zero) return null;
        if (expiry.NeedsRenewal(head.TimeLeft, now)) await RenewAsync(key, head, timeToLive, token);
        return entry[CacheExpiry.Bytes..];
    }

    // The condition keeps a renewal from undoing a concurrent Set or Remove.
    private Task<TransactionResult> RenewAsync(
        byte[] key, VersionedValue head, TimeSpan? timeToLive, CancellationToken token) =>
        store.Transaction().RequireVersion(key, head.Version).Put(key, head.Value, timeToLive).UseReserve()
            .CommitAsync(token);

    private byte[] KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return ProviderKeys.Encode(_prefix + ProviderKeys.Part(key));
    }
}
