namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>One way to call the store, or the model, behind calls that they all have.</summary>
/// <remarks>A family is its number. Each method passes its arrays on before it first waits.</remarks>
internal interface IWay
{
    Task PutAsync(byte[]? key, byte[]? value, byte family);

    Task AppendAsync(byte[]? key, byte[]? suffix, byte family);

    Task DeleteAsync(byte[]? key, byte family);

    Task<(bool Applied, byte[]? Current)> CompareAndSetAsync(byte[]? key, byte[]? expected, byte[]? replacement);

    /// <param name="writes">Only puts and deletes.</param>
    Task BatchAsync(Item[] writes);

    Task<(bool Applied, long Version)> PutIfVersionAsync(byte[] key, byte[] value, long version, TimeSpan? timeToLive);

    Task<long> IncrementAsync(byte[] key, long by, TimeSpan? timeToLive = null);

    Task<Counter> IncrementWithinAsync(Item increment);

    Task<bool> RenewAsync(byte[] key, TimeSpan? timeToLive);

    Task<byte[]?> GetAsync(byte[]? key, byte family, byte consistency);

    Task<Row?> ReadAsync(byte[]? key, byte family);

    Task<byte[]?[]> GetManyAsync(byte[][] keys);

    /// <summary>Reads a whole range page by page, each from the cursor of the page before.</summary>
    Task<List<Row>> ScanAsync(Bounds range, int pageRows, bool isReverse, bool isKeysOnly);

    Task<long> CountAsync(Bounds range, byte family);

    Task<long> DeleteRangeAsync(Bounds range, byte family);

    Task<string> StampAsync(Bounds range);

    /// <param name="added">Is called once the transaction has all items, before its commit.</param>
    Task<Outcome> CommitAsync(Item[] items, Action added);

    Task TransactAsync(byte[][] keys, Func<byte[]?[], IAttempt, Task> work, CancellationToken token = default);
}

/// <summary>The transaction that a callback gets.</summary>
internal interface IAttempt
{
    void Add(Item item);

    Task<List<Row>> ScanAsync(Bounds range);
}

internal enum ItemKind { RequireVersion, RequireValue, RequireUnchanged, Put, PutKeepingTimeToLive, Delete, Increment,
    Renew }

/// <summary>A condition or a write.</summary>
/// <param name="Number">The required version, or the amount of an increment.</param>
internal sealed record Item(ItemKind Kind, byte[] Key, byte[]? Value = null, long Number = 0,
    TimeSpan? TimeToLive = null,
    byte Family = 0, string? Stamp = null)
{
    /// <summary>The bounds of an increment.</summary>
    public (long? Min, long? Max)? Limits { get; init; }

    public bool IsCondition => Kind <= ItemKind.RequireUnchanged;
}

internal sealed record Bounds(byte[] Start, byte[] End);

internal sealed record Row(byte[] Key, byte[] Value, long Version = 0, TimeSpan? TimeLeft = null);

/// <param name="Conflict">The index of the first condition that has failed.</param>
internal sealed record Outcome(int? Conflict, long[] Versions, long[] Counters, Counter? Refused = null);

/// <summary>The result of an increment with bounds.</summary>
internal sealed record Counter(bool Applied, long Value, TimeSpan? TimeLeft);
