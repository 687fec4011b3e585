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
}

/// <summary>Makes a client's calls on a silo that knows the state's class. Null means that no silo does.</summary>
[Alias("Orleans.Raft.IStatesGrain")]
internal interface IStatesGrain : IGrainWithStringKey
{
    [Alias("List")]
    Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken);

    [Alias("Query")]
    Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken);

    [Alias("TryDeleteTransactional")]
    Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken)
        where T : class, new();

    /// <param name="wholeId">The grain's stored id, if the row's key shortens it.</param>
    /// <returns>Whether the state had the ETag and was written, and its version now.</returns>
    [Alias("Put")]
    Task<(bool Applied, long Version)?> Put(
        byte[] rowKey, byte[]? wholeId, [Immutable] byte[]? value, string? etag, CancellationToken cancellationToken);

    [Alias("Check")]
    Task<(int Rows, string[] Problems, byte[]? Next)?> Check(
        string service, long index, byte[]? after, CancellationToken cancellationToken);

    /// <summary>Like <see cref="Query"/>, for a caller that does not have the class.</summary>
    [Alias("Find")]
    Task<((byte[] RowKey, string Place)[] States, string? Next)?> Find(
        string service, string stateClass, IndexQuery query, CancellationToken cancellationToken);
}

/// <param name="Next">Null after the last page.</param>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.StatePage`1")]
internal sealed record StatePage<T>([property: Id(0)] StoredState<T>[] States, [property: Id(1)] string? Next)
{
    /// <summary>The keys of the states' rows. They stay on the silo.</summary>
    [field: NonSerialized]
    public byte[][] RowKeys { get; init; } = [];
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
}
