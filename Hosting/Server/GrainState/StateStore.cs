using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Server;

/// <summary>Reads and writes the states of one grain storage, by this silo's rules.</summary>
internal sealed class StateStore(SiloStates states, string provider, OrleansRaftGrainStorageOptions options)
{
    public OrleansRaftGrainStorageOptions Options => options;

    public ProviderRuntime Runtime => states.Runtime;

    public SlowRequests Slow => states.Slow;

    public KeptStates<StateRecord> Kept => field ??= states.KeptOf(states.KindOf(provider, default, ""));

    public string Provider => provider;

    public bool MayExpire<T>() => states.RulesOf<T>() is { MayExpire: true };

    public StateAddress AddressOf(StateRecord state) => states.AddressOf(provider, state);

    /// <summary>Frees the memory that lets the state's next write be a patch.</summary>
    public void ForgetWritten(StateRecord state) => states.Rows.Written.Forget(AddressOf(state).RowKey);

    public Task<StoredRecord?> ReadAsync(StateRecord state, CancellationToken token) =>
        ReadAsync(states.AddressOf(provider, state), token);

    /// <summary>Reads no chunks. The state must have been read before.</summary>
    public Task<RecordVersion> ReadVersionAsync(StateRecord state, CancellationToken token) =>
        states.Rows.Records.VersionOfAsync(AddressOf(state).RowKey, token);

    /// <summary>Gives a state that has no row the one that a move has kept for it, byte for byte.</summary>
    /// <returns>False if none is kept. Otherwise read the state again.</returns>
    public async ValueTask<bool> AdoptAsync<T>(StateRecord state, CancellationToken token)
    {
        // Until the move has finished it can add rows, which this silo would learn too late.
        await states.Moves.RequireReadableAsync(provider, token);
        if (await Kept.FindAsync(state, token) is not { } kept) return false;
        if (await ReadAsync(state, token) is not null) return true;
        T? value = await state.DeserializeAsync<T>(kept.Row.Payload, options, token);
        // A refusal means that the state has got a row meanwhile, or that the kept one was discarded.
        await ChangeAsync<T>(state, default, kept.AdoptionBy(ChangeOf(kept.Row.Payload, value)), token);
        return true;
    }

    /// <summary>Serializes a state and finds its values, before the grain can change it again.</summary>
    public StateChange Write<T>(StateRecord state, T? value, object? holder = null) =>
        ChangeOf(state.Serialize(value, options, holder), value);

    public StateChange Clear<T>() => ChangeOf<T>(bytes: null, default);

    /// <exception cref="UniqueIndexException">Nothing was written.</exception>
    public Task<RecordWrite> ChangeAsync<T>(
        StateRecord state, RecordVersion expected, StateChange change, CancellationToken token)
    {
        StateAddress address = states.AddressOf(provider, state);
        return change.Value is not null && states.RulesOf<T>() is null && states.Indexes.IsPrepared(typeof(T), address.Kind)
            ? states.Rows.ChangeAsync(address, expected, change, token)
            : PrepareAndChangeAsync<T>(state, expected, change, token);
    }

    /// <summary>Does what must come before a change's commit.</summary>
    public async ValueTask<StateWrite> PrepareAsync<T>(StateRecord state, RecordVersion expected, StateChange change, CancellationToken token)
    {
        StateAddress address = states.AddressOf(provider, state);
        change = await Kept.CoverAsync(state, change, token);
        if (change.Value is not null) await states.Indexes.PrepareWriteAsync(typeof(T), address.Kind, token);
        await states.Recorders.RegisterAsync(states.RulesOf<T>(), token);
        return new StateWrite(address, expected, change);
    }

    /// <summary>Makes all changes or none. They may be those of any of the silo's grain storages in the store.</summary>
    /// <exception cref="UniqueIndexException">Nothing was written.</exception>
    public async Task<RecordWrite[]> CommitAsync(StateWrite[] writes, CancellationToken token)
    {
        try
        {
            return await states.Rows.ChangeAllAsync(writes, token);
        }
        catch (TakenValueException taken)
        {
            throw new UniqueIndexException(taken.Index, $"{taken.Message} Nothing was written.");
        }
    }

    public IStateRow RowOf(StateRecord state) => new Row(this, states.Rows, states.AddressOf(provider, state));

    private Task<StoredRecord?> ReadAsync(StateAddress address, CancellationToken token) =>
        states.Moves.IsReadable(provider) ? states.Rows.ReadAsync(address, token) : CheckAndReadAsync(address, token);

    private async Task<StoredRecord?> CheckAndReadAsync(StateAddress address, CancellationToken token)
    {
        await states.Moves.RequireReadableAsync(provider, token);
        return await states.Rows.ReadAsync(address, token);
    }

    private async Task<RecordWrite> PrepareAndChangeAsync<T>(
        StateRecord state, RecordVersion expected, StateChange change, CancellationToken token) =>
        (await CommitAsync([await PrepareAsync<T>(state, expected, change, token)], token))[0];

    /// <param name="bytes">The serialized value; null for a clear.</param>
    public StateChange ChangeOf<T>(ReadOnlyMemory<byte>? bytes, T? value)
    {
        StateRules<T>? rules = states.RulesOf<T>();
        return new StateChange(bytes, (bytes is null ? Cleared(rules) : rules?.FactsOf(value)) ?? StateFacts.None)
        {
            KeepsRow = !options.DeleteStateOnClear,
            FactsOf = rules is null ? null : FactsBy(rules),
        };
    }

    private static StateFacts? Cleared<T>(StateRules<T>? rules) =>
        rules?.TimeToLive is null ? null : StateFacts.None with { MayExpire = true };

    private Func<ReadOnlyMemory<byte>, StateFacts> FactsBy(StateRules rules) =>
        stored => rules.FactsOf(stored, options);

    private sealed class Row(StateStore store, StateRows rows, StateAddress address) : IStateRow
    {
        public Task<StoredRecord?> ReadAsync(CancellationToken token) => store.ReadAsync(address, token);

        public Task<StoredRecord?> FenceAsync(StoredRecord? read, long stamp, CancellationToken token) =>
            rows.FenceAsync(address, read, stamp, token);

        public Task<RecordWrite> WriteAsync(
            ReadOnlyMemory<byte> value, RecordVersion expected, long stamp, bool useReserve, CancellationToken token) =>
            rows.ChangeAsync(address, expected,
                new StateChange(value, StateFacts.None) { Stamp = stamp, UseReserve = useReserve }, token);
    }
}
