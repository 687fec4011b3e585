namespace Orleans.Raft.Extensions;

/// <summary>Asks a silo that knows a state's class and its indexes. Each call returns null if no silo does.</summary>
internal interface IStateEditor
{
    /// <param name="value">Null clears the state.</param>
    Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, RecordVersion expected, CancellationToken token);

    /// <summary>Erases a grain's collections, states and histories, and ends its activation.</summary>
    /// <returns>Whether there was anything to erase.</returns>
    Task<bool?> EraseAsync(string service, byte[] grainType, byte[] key, CancellationToken token);

    /// <summary>Compares a part of an index with the states.</summary>
    /// <param name="after">Null for the first part.</param>
    Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token);

    /// <summary>Finds the next page of states by an index.</summary>
    Task<IndexHits?> QueryAsync(string service, IndexShape index, IndexSearch search, CancellationToken token);

    /// <summary>Runs a whole query, and returns the keys of the states' rows.</summary>
    /// <exception cref="KeyValue.AdministrationRefusedException">No silo has the index, or a value does not fit it.
    /// </exception>
    IAsyncEnumerable<byte[]> QueryAllAsync(
        string service, IndexShape index, IndexSearch search, CancellationToken token);

    /// <summary>Counts the matches of a search.</summary>
    /// <inheritdoc cref="QueryAllAsync"/>
    Task<long> CountAsync(string service, IndexShape index, IndexSearch search, CancellationToken token);

    /// <summary>Also null if the grain's class has interfaces with different kinds of keys.</summary>
    Task<GrainKeyKind?> FindKeyKindAsync(byte[] grainType, CancellationToken token);

    /// <summary>Asks all silos for their slowest recent reads and writes of states.</summary>
    /// <returns>Also the silos that have not answered.</returns>
    Task<(SlowRequest[] Requests, string[] Missing)> ListSlowAsync(CancellationToken token);
}

/// <param name="Time">When it ended.</param>
internal sealed record SlowRequest(string Silo, DateTimeOffset Time, TimeSpan Duration, string Operation, StateAddress State);

/// <param name="Rows">How many states or entries were compared.</param>
/// <param name="Next">Where the next part begins; null after the last.</param>
internal sealed record IndexCheck(int Rows, string[] Problems, byte[]? Next);

/// <summary>Asks for one value or the start of a tuple, or else for a range whose ends may be open.</summary>
internal sealed record IndexSearch(object? Value, object? First, object? Before, string? After, int Limit)
{
    /// <summary>Whether the highest values come first.</summary>
    public bool IsReversed { get; init; }
}

/// <param name="Next">Null after the last page.</param>
internal sealed record IndexHits((byte[] RowKey, string Place)[] States, string? Next);
