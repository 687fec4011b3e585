namespace Orleans.Raft.Extensions;

/// <summary>A state that is not cleared.</summary>
internal sealed record PresentState(StateAddress Address, ReadOnlyMemory<byte> RowKey, RecordHead Head)
{
    public int Bytes => Head.Value?.Length ?? Head.Chunks!.ValueBytes;
}

/// <summary>Lists, reads and changes grain states, without knowing their classes.</summary>
internal sealed class StateOperations(IOperationCaller caller, CancellationToken token)
{
    private readonly StateBrowser _states = new(caller.Store);

    /// <summary>Returns the only one of some kinds; null if there is none.</summary>
    public static StateKind? Only(IEnumerable<StateKind> kinds) => kinds.Distinct().ToArray() switch
    {
        [] => null,
        [var only] => only,
        var several => throw new ObstacleException(new Obstacle.SeveralKinds(several)),
    };

    /// <param name="after">The key of a row that was listed; null for the start.</param>
    public IAsyncEnumerable<PresentState> ListAsync(StateFilter filter, byte[]? after = null) =>
        _states.ListAsync(filter, keysOnly: false, after, token)
            .Select(one => new PresentState(one.Address, one.Row.Key, RecordHead.Decode(one.Row.Key, one.Row.Value)))
            .Where(state => state.Head is not (null, null));

    /// <summary>Finds the state that a filter with a key names. It need not have a row.</summary>
    /// <param name="type">The grain's whole type, which the filter may have shortened.</param>
    /// <param name="key">The grain's whole key, as it is stored.</param>
    public async Task<StateAddress> FindAsync(StateFilter filter, ReadOnlyMemory<byte> type, byte[] key)
    {
        StateKind kind = Only(await _states.ListAsync(filter, keysOnly: true, token: token)
                .Select(one => one.Address.Kind).ToListAsync(token))
            ?? Only(await _states.KindsAsync(filter, token).ToListAsync(token))
            ?? throw new ObstacleException(new Obstacle.NoSuchKind());
        return new StateAddress(kind, filter.Key!).WithId(type.Span, key);
    }

    /// <summary>Reads the state that a filter with a key names.</summary>
    /// <param name="reserve">Gets the size of a state in chunks, before they are read.</param>
    /// <returns>Null if the state has no row.</returns>
    public async Task<StoredRecord?> ReadAsync(StateFilter filter, Func<long, ValueTask>? reserve = null)
    {
        var found = await _states.ListAsync(filter, keysOnly: reserve is null, token: token).ToArrayAsync(token);
        if (Only(found.Select(one => one.Address.Kind)) is not { } kind) return null;
        if (reserve is not null)
            await reserve(found.Sum(one => RecordHead.Decode(one.Row.Key, one.Row.Value).Chunks?.ValueBytes ?? 0L));
        return await HandEdits.RowsOf(caller.Store, kind.Service).ReadAsync(found[0].Address, token);
    }

    /// <param name="value">Null clears the state.</param>
    /// <param name="allows">Gets the row's version, and whether the state is cleared.</param>
    public Task<RecordWrite> WriteAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, Func<long, bool, bool> allows) =>
        ChangeAsync(value is null ? "state del" : "state put", address, value, allows);

    /// <summary>Writes a value from a history or a backup.</summary>
    /// <remarks>A state may number the entries of a collection, so an earlier value could overwrite them.</remarks>
    /// <inheritdoc cref="WriteAsync"/>
    public async Task<RecordWrite> RestoreAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, Func<long, bool, bool> allows, bool withoutCollections)
    {
        IAsyncEnumerable<CollectionKind> collections = new CollectionBrowser(caller.Store)
            .ListKindsAsync(address.Kind.Service, address.Kind.Type, name: null, token);
        if (!withoutCollections && await collections.FirstOrDefaultAsync(token) is { } collection)
            throw new ObstacleException(new Obstacle.HasCollection(collection.Name));
        return await ChangeAsync("state restore", address, value, allows);
    }

    private async Task<RecordWrite> ChangeAsync(
        string action, StateAddress address, ReadOnlyMemory<byte>? value, Func<long, bool, bool> allows)
    {
        caller.Audited = AuditedAction.OfState(action, address);
        RecordWrite write = await new HandEdits(caller.Store, caller.States).ChangeAsync(address, value, allows, token);
        if (!write.Applied) caller.Audited.Outcome = AuditedAction.Mismatch;
        return write;
    }
}
