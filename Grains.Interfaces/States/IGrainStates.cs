namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Lists and finds stored grain states without activating a grain. Silos and clients have this service.
/// </summary>
/// <remarks>On a client, a state's class needs <c>[GenerateSerializer]</c>.</remarks>
public interface IGrainStates
{
    /// <summary>Lists the states of one grain type with one name, in an order that never changes.</summary>
    /// <typeparam name="TGrain">The grain's interface.</typeparam>
    /// <typeparam name="TState">The state's class.</typeparam>
    /// <param name="after">The <see cref="StoredState{TState}.Place"/> to go on after; null for the start.</param>
    /// <param name="provider">The name of the grain storage.</param>
    /// <exception cref="InvalidOperationException">The grain has no such state in this storage.</exception>
    IAsyncEnumerable<StoredState<TState>> ListAsync<TGrain, TState>(string stateName, string? after = null,
        string provider = "Default", CancellationToken cancellationToken = default) where TGrain : IAddressable;

    /// <summary>An index that the silos have added with <c>AddStateIndex</c>.</summary>
    IStateIndex<TState> Index<TState>(string name);

    /// <summary>Deletes a transactional state. An active grain's next transaction is aborted, and then finds it empty.
    /// </summary>
    /// <returns>False if nothing was deleted, because a transaction is pending.</returns>
    Task<bool> TryDeleteTransactionalAsync<TState>(GrainId grain, string stateName, string provider = "Default",
        CancellationToken cancellationToken = default) where TState : class, new();

    /// <summary>Lists the versions of a state whose class has <c>AddStateHistory</c>, beginning with the present one.</summary>
    /// <exception cref="InvalidOperationException">No history is kept for this state.</exception>
    IAsyncEnumerable<StateVersion<TState>> ListVersionsAsync<TState>(GrainId grain, string stateName,
        string provider = "Default", CancellationToken cancellationToken = default);

    /// <summary>Reads the version that a state had at a moment, by the clock of the silo that wrote it.</summary>
    /// <returns>Null if the state did not exist.</returns>
    /// <exception cref="InvalidOperationException">No history is kept for this state, or it does not reach back so far.</exception>
    Task<StateVersion<TState>?> ReadAsOfAsync<TState>(GrainId grain, string stateName, DateTimeOffset moment,
        string provider = "Default", CancellationToken cancellationToken = default);

    /// <summary>Removes the former versions of all states of a grain. The present states stay, and so do backups.</summary>
    /// <returns>How many versions were removed.</returns>
    /// <exception cref="InvalidOperationException">The id names an unknown grain type.</exception>
    Task<long> EraseHistoryAsync(GrainId grain, CancellationToken cancellationToken = default);

    /// <summary>
    /// Clears a grain's collections and states, removes their former versions, and deactivates the grain. Its
    /// transactional states, events, journals and reminders stay, and so do backups. Repeat a call that has failed.
    /// </summary>
    /// <returns>Whether there was anything to erase.</returns>
    /// <exception cref="InvalidOperationException">No silo has the grain's class.</exception>
    Task<bool> EraseAsync(GrainId grain, CancellationToken cancellationToken = default);
}

/// <summary>Finds states by their values. A query sees every write that has returned before it.</summary>
/// <remarks>
/// A state with one value that matches throughout a query comes exactly once, unless the query resumes after a place.
/// If its value changes meanwhile, it may come last. A query that cannot keep this promise throws
/// <c>UnavailableException</c>, as all queries do until the index is built. A value of another type than the index
/// holds causes an <see cref="ArgumentException"/>.
/// </remarks>
public interface IStateIndex<TState>
{
    /// <summary>Finds a state with exactly this value; null if there is none.</summary>
    /// <exception cref="ArgumentException">The value is only the start of the index's tuples.</exception>
    Task<StoredState<TState>?> FindAsync(object value, CancellationToken cancellationToken = default);

    /// <summary>Finds all states with this value, or with a tuple that begins with it.</summary>
    /// <param name="after">The <see cref="StoredState{TState}.Place"/> to go on after; null for the start.</param>
    IAsyncEnumerable<StoredState<TState>> FindAllAsync(
        object value, string? after = null, CancellationToken cancellationToken = default);

    /// <summary>Finds the states with values in a range, in the order of these values.</summary>
    /// <param name="first">The least value; null for no bound.</param>
    /// <param name="before">The first value that is left out; null for no bound.</param>
    /// <param name="after">The <see cref="StoredState{TState}.Place"/> to go on after; null for the start.</param>
    IAsyncEnumerable<StoredState<TState>> RangeAsync(
        object? first, object? before, string? after = null, CancellationToken cancellationToken = default);

    /// <summary>Finds the states with the highest values in a range, the highest first.</summary>
    /// <param name="limit">The most states to return; at least 1.</param>
    /// <inheritdoc cref="RangeAsync"/>
    IAsyncEnumerable<StoredState<TState>> ReverseRangeAsync(object? first, object? before, int limit, string? after = null,
        CancellationToken cancellationToken = default);

    /// <summary>Counts what <see cref="FindAllAsync"/> would find, without reading the states.</summary>
    Task<long> CountAsync(object value, CancellationToken cancellationToken = default);

    /// <summary>Counts what <see cref="RangeAsync"/> would find, without reading the states.</summary>
    /// <inheritdoc cref="RangeAsync"/>
    Task<long> CountRangeAsync(object? first, object? before, CancellationToken cancellationToken = default);
}

/// <summary>A grain's state as it was stored.</summary>
/// <param name="Version">The state's ETag.</param>
/// <param name="Place">Lets the same listing or query go on after this state.</param>
[GenerateSerializer, Alias("Orleans.Raft.StoredState`1")]
public sealed record StoredState<TState>(
    [property: Id(0)] GrainId Id, [property: Id(1)] TState State, [property: Id(2)] string Version,
    [property: Id(3)] string Place)
{
    /// <summary>
    /// Whether <see cref="Id"/> is only the start of the grain's id and a hash, so that it names no grain. Version
    /// 0.2.0 has kept ids of more than 128 characters so. The grain's next write stores the whole.
    /// </summary>
    [Id(4)]
    public bool IsIdShortened { get; init; }
}

/// <summary>A state was not written, because another one has the same value in a unique index.</summary>
[GenerateSerializer, Alias("Orleans.Raft.UniqueIndexException")]
public sealed class UniqueIndexException(string indexName, string message) : OrleansException(message)
{
    /// <summary>The name that was given to <c>AddStateIndex</c>.</summary>
    [Id(0)]
    public string IndexName { get; } = indexName;
}
