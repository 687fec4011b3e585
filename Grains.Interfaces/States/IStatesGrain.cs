namespace Orleans.Raft.Grains.Interfaces;

/// <summary>What a silo does for <see cref="IGrainStates"/>. Null means that it does not know the index or storage.
/// </summary>
internal interface IStateCalls
{
    Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken);

    Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken);

    Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken)
        where T : class, new();

    Task<VersionPage<T>?> History<T>(VersionQuery query, CancellationToken cancellationToken);

    Task<long?> EraseHistory(GrainId grain, CancellationToken cancellationToken);

    /// <param name="service">As a part of a key; null for the silo's own.</param>
    Task<bool?> Erase(string? service, GrainId grain, CancellationToken cancellationToken);
}

/// <summary>Makes a client's calls on a silo that knows the state's class. Null means that no silo does.</summary>
[Alias("Orleans.Raft.IStatesGrain")]
internal interface IStatesGrain : IGrainWithStringKey
{
    [Alias("List"), StoreCall(CallKind.Read)]
    Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken);

    [Alias("Query"), StoreCall(CallKind.Read)]
    Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken);

    [Alias("TryDeleteTransactional"), StoreCall(CallKind.Write)]
    Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken)
        where T : class, new();

    /// <param name="wholeId">The grain's stored id, if the row's key shortens it.</param>
    /// <returns>Whether the state had the ETag and was written, and its version now.</returns>
    [Alias("Put"), StoreCall(CallKind.Write)]
    Task<(bool Applied, long Version)?> Put(
        byte[] rowKey, byte[]? wholeId, [Immutable] byte[]? value, string? etag, CancellationToken cancellationToken);

    [Alias("Check"), StoreCall(CallKind.Read)]
    Task<(int Rows, string[] Problems, byte[]? Next)?> Check(
        string service, long index, byte[]? after, CancellationToken cancellationToken);

    /// <summary>Like <see cref="Query"/>, for a caller without the class. Each state is replaced by its row's key.
    /// </summary>
    [Alias("FindStep"), StoreCall(CallKind.Read)]
    Task<StatePage<byte[]>?> FindStep(
        string service, string stateClass, IndexQuery query, CancellationToken cancellationToken);

    /// <returns>The number of a <c>GrainKeyKind</c>.</returns>
    [Alias("FindKeyKind"), StoreCall(CallKind.Read)]
    Task<byte?> FindKeyKind(byte[] grainType, CancellationToken cancellationToken);

    /// <summary>Collects the slowest recent requests of all silos.</summary>
    [Alias("ListSlow"), StoreCall(CallKind.Read)]
    Task<SlowList[]> ListSlow(CancellationToken cancellationToken);

    [Alias("History"), StoreCall(CallKind.Read)]
    Task<VersionPage<T>?> History<T>(VersionQuery query, CancellationToken cancellationToken);

    [Alias("EraseHistory"), StoreCall(CallKind.Write)]
    Task<long?> EraseHistory(GrainId grain, CancellationToken cancellationToken);

    /// <inheritdoc cref="IStateCalls.Erase"/>
    [Alias("Erase"), StoreCall(CallKind.Write)]
    Task<bool?> Erase(string? service, GrainId grain, CancellationToken cancellationToken);

    /// <returns>The event of a feed as an object, serialized, so that a silo without its class can pass it on.</returns>
    [Alias("DecodeChange"), StoreCall(CallKind.Read)]
    Task<byte[]?> DecodeChange([Immutable] byte[] stored, CancellationToken cancellationToken);
}

/// <summary>Asks for the versions of a state that are below <see cref="Before"/>, or else for the one at <see cref="Moment"/>.</summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.VersionQuery")]
internal sealed record VersionQuery([property: Id(0)] GrainId Grain, [property: Id(1)] string Name, [property: Id(2)] string Provider)
{
    [Id(3)]
    public long? Before { get; init; }

    [Id(4)]
    public DateTimeOffset? Moment { get; init; }
}

[GenerateSerializer, Immutable, Alias("Orleans.Raft.VersionPage`1")]
internal sealed record VersionPage<T>([property: Id(0)] StateVersion<T>[] Versions, [property: Id(1)] bool HasMore);

/// <param name="Requests">Null if the silo has not answered.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.SlowList")]
internal sealed record SlowList([property: Id(0)] string Silo,
    [property: Id(1)] (DateTimeOffset Time, TimeSpan Duration, string Operation, byte[] RowKey)[]? Requests);

/// <param name="Next">Null after the last page.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.StatePage`1")]
internal sealed record StatePage<T>([property: Id(0)] StoredState<T>[] States, [property: Id(1)] string? Next)
{
    /// <summary>What a query's caller needs to know of each state. Null from a listing.</summary>
    [Id(2)]
    public (byte[] RowKey, bool MayRepeat)[]? Hits { get; init; }

    /// <summary>For the next search for missed states; null if none is needed.</summary>
    [Id(3)]
    public byte[]? Cursor { get; init; }

    /// <summary>The keys of states that are still to be read. Null unless the query had a cursor or rows.</summary>
    [Id(4)]
    public byte[][]? Rows { get; init; }

    /// <summary>Null unless the query has asked for it.</summary>
    [Id(5)]
    public long? Count { get; init; }

    // Id 6 is retired.
}

/// <summary>Asks for the encoded values from <paramref name="First"/> to before <paramref name="Before"/>.</summary>
/// <param name="FindsOne">Whether to find one state with the first value.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.IndexQuery")]
internal sealed record IndexQuery([property: Id(0)] string Index, [property: Id(1)] byte[] First,
    [property: Id(2)] byte[] Before, [property: Id(3)] bool FindsOne, [property: Id(4)] string? After)
{
    /// <summary>The most states in a page; null for the silo's own limit.</summary>
    [Id(5)]
    public int? Limit { get; init; }

    /// <summary>Whether the caller can search for the states that the pages miss.</summary>
    [Id(6)]
    public bool IsExact { get; init; }

    /// <summary>Asks for missed states instead of a page.</summary>
    [Id(7)]
    public byte[]? Cursor { get; init; }

    /// <summary>Asks for these states instead of a page.</summary>
    [Id(8)]
    public byte[][]? Rows { get; init; }

    /// <summary>Asks for the number of matches instead of a page.</summary>
    [Id(9)]
    public bool Counts { get; init; }

    /// <summary>Whether the highest values come first.</summary>
    [Id(10)]
    public bool IsReversed { get; init; }

    /// <summary>Asks for a value, and for all tuples that begin with it.</summary>
    public static IndexQuery Of(string index, object value, string? after)
    {
        byte[] first = IndexValues.Encode(value);
        return new(index, first, [.. first, IndexValues.AfterAll], FindsOne: false, after);
    }

    public static IndexQuery Between(string index, object? first, object? before, string? after) =>
        new(index, first is null ? [] : IndexValues.Encode(first),
            before is null ? [IndexValues.AfterAll] : IndexValues.Encode(before), FindsOne: false, after);
}

/// <summary>A client's calls.</summary>
internal sealed class RemoteStateCalls(IGrainFactory grains) : IStateCalls
{
    /// <summary>Several activations share the clients' work.</summary>
    public IStatesGrain Grain => grains.GetGrain<IStatesGrain>($"{Random.Shared.Next(8)}");

    public Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken) =>
        Grain.List<T>(type, name, provider, after, cancellationToken);

    public Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken) =>
        Grain.Query<T>(query, cancellationToken);

    public Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken) where T : class, new() =>
        Grain.TryDeleteTransactional<T>(grain, name, provider, cancellationToken);

    public Task<VersionPage<T>?> History<T>(VersionQuery query, CancellationToken cancellationToken) =>
        Grain.History<T>(query, cancellationToken);

    public Task<long?> EraseHistory(GrainId grain, CancellationToken cancellationToken) => Grain.EraseHistory(grain, cancellationToken);

    public Task<bool?> Erase(string? service, GrainId grain, CancellationToken cancellationToken) =>
        Grain.Erase(service, grain, cancellationToken);
}
