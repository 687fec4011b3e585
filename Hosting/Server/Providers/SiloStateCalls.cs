using Orleans.Configuration;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.States;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Does on this silo what applications and operators ask about states.</summary>
internal sealed class SiloStateCalls(SiloStates states, StateQueries queries, Named<IGrainStorage> storages,
    Named<ITransactionalStateStorageFactory> transactional, IGrainFactory grains) : IStateCalls
{
    private static readonly TimeSpan NoticeTimeout = TimeSpan.FromSeconds(5);

    public RecordedStates Recorded { get; } = new(states);

    public Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken) =>
        queries.ListAsync<T>(states.KindOf(provider, type, name), after, cancellationToken);

    public Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken) =>
        queries.QueryAsync<T>(query, cancellationToken);

    public async Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken) where T : class, new() =>
        // Orleans looks for a state's storage in this order.
        (transactional.Find(provider) ?? (object?)storages.Find(provider)) switch
        {
            RaftTransactionalStorageFactory own => await own.TryDeleteAsync(new(grain, name), cancellationToken),
            RaftGrainStorage own => await own.TryDeleteTransactionalAsync<T>(new(grain, name), cancellationToken),
            _ => null,
        };

    public Task<VersionPage<T>?> History<T>(VersionQuery query, CancellationToken cancellationToken) =>
        Recorded.ReadAsync<T>(query, cancellationToken);

    public Task<long?> EraseHistory(GrainId grain, CancellationToken cancellationToken) => Recorded.EraseAsync(grain, cancellationToken);

    public async Task<bool?> Erase(string? service, GrainId grain, CancellationToken cancellationToken)
    {
        string own = states.Rows.Service;
        if ((service ?? own) != own || !states.Classes.HasGrainType(grain.Type)) return null;
        var erasure = new GrainErasure(states.Rows.Store, new RemoteStateEditor(grains))
        {
            // Other grains may still ask such a state how a transaction has ended.
            Spares = kind => states.Classes.FindDeclared(kind) is { } type && DeclaredState.IsTransactional(type),
            Unread = await FindUnreadAsync(grain, cancellationToken),
        };
        var filter = new StateFilter(
            own, Type: ProviderKeys.Part(grain.Type.AsSpan()), Key: ProviderKeys.Part(grain.Key.AsSpan()));
        try
        {
            return await erasure.RunAsync(filter, cancellationToken);
        }
        finally
        {
            await DeactivateAsync(grain, cancellationToken);
        }
    }

    public async Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, RecordVersion expected, CancellationToken token)
    {
        if (await states.FindRulesAsync(address.Kind, token) is not { } rules) return null;
        OrleansRaftGrainStorageOptions options = states.OptionsOf(address.Kind)!;
        IMovingStorage? move = states.MoveOf(address.Kind);
        if (move is not null && await move.IsElsewhereAsync(token))
            throw new AdministrationRefusedException("The other provider has this state until its migration has begun.");
        StateFacts facts = value is { } bytes ? FactsOf(bytes, rules, options) : StateFacts.None;
        if (value is { } edited && await CheckEditAsync(address, edited, rules, options, token) is { } agreeing)
            (value, facts) = (agreeing, FactsOf(agreeing, rules, options));
        var change = new StateChange(value, facts)
        {
            // The empty row keeps the state from coming back from another provider while it moves in.
            KeepsRow = value is null || await states.KeepsRowsAsync(address.Kind, token),
            FactsOf = stored => rules.FactsOf(stored, options),
        };
        await states.Rows.Layout.RequireMovedAsync(token);
        // Any other class was noted by a writer, or is a guess from stored JSON, which must not be noted.
        if (value is not null && states.Classes.FindDeclared(address.Kind) is not null)
            await states.Indexes.PrepareWriteAsync(rules.Class, address.Kind, token);
        else await states.Indexes.RegisterAsync(rules, token);
        await states.Recorders.RegisterAsync(rules, token);
        RecordWrite write = await ChangeAsync(address, expected, change, token);
        if (write.Applied && move is not null) await MirrorAsync(address, rules, move, token);
        return write;
    }

    public async Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token) =>
        service == states.Rows.Service && (await states.Rows.Catalog.ReadAsync(token)).Find(index) is { } stored
        && await states.FindKeeperAsync(stored, token) is { } keeper
            ? await keeper.CheckAsync(after, token)
            : null;

    public async Task<StatePage<byte[]>?> FindAsync(
        string service, string stateClass, IndexQuery query, CancellationToken token)
    {
        if (service != states.Rows.Service || await states.FindRulesAsync(stateClass, token) is not { } rules) return null;
        try
        {
            return await rules.FindAsync(queries, query, token);
        }
        catch (Exception failure) when (failure is InvalidOperationException or ArgumentException)
        {
            throw new AdministrationRefusedException(failure.Message);
        }
    }

    private static StateFacts FactsOf(ReadOnlyMemory<byte> value, StateRules rules, OrleansRaftStateOptions options)
    {
        if (value.Length > options.MaxStateBytes)
            throw new KeyValueArgumentException("ValueTooLarge",
                $"MaxStateBytes allows {options.MaxStateBytes} bytes.");
        try
        {
            return rules.FactsOf(value, options);
        }
        catch (Exception failure) when (failure is not KeyValueException)
        {
            throw new KeyValueArgumentException("BadArgument",
                $"The grain could not read this as {rules.Class}, so nothing was written: {failure.Message}");
        }
    }

    /// <inheritdoc cref="GrainErasure.Unread"/>
    private async Task<List<StateAddress>> FindUnreadAsync(GrainId grain, CancellationToken token)
    {
        List<StateAddress> unread = [];
        foreach (DeclaredState declared in states.Classes.FindDeclared(grain.Type))
        {
            var state = new StateRecord(grain, declared.Name);
            StateAddress address = states.AddressOf(declared.Provider, state);
            if (states.OptionsOf(address.Kind) is null) continue;
            if (await states.KeptOf(address.Kind).FindAsync(state, token) is null) continue;
            if (await states.Rows.Store.ReadAsync(address.RowKey, default, token) is null) unread.Add(address);
        }
        return unread;
    }

    /// <returns>The state to store instead; null if the edit needs no change.</returns>
    private async Task<byte[]?> CheckEditAsync(StateAddress address, ReadOnlyMemory<byte> edited, StateRules rules,
        OrleansRaftStateOptions options, CancellationToken token)
    {
        bool isDefaultJson = JsonText.IsJson(edited.Span) && options.FormerSerializerOf?.Invoke(edited) is null;
        if (!isDefaultJson || options.GrainStorageSerializer is not StateJson json) return null;

        ReadOnlyMemory<byte>? stored = await HandEdits.ReadAsync(states.Rows, address, token);
        await StrayMembers.RequireNoneAsync(json.Codecs, edited, rules.Class, stored, token);
        return EditedDefaults.Fix(json.Codecs, edited, rules.Class, stored);
    }

    /// <summary>Also ends the grain's activation, which would go on serving the old values.</summary>
    private async Task<RecordWrite> ChangeAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        GrainId? grain = await states.FindGrainAsync(address, token);
        RecordWrite write;
        try
        {
            write = await states.Rows.ChangeAsync(address, expected, change, token);
        }
        catch (InvalidOperationException refused)
        {
            throw new AdministrationRefusedException(refused.Message);
        }
        catch (OutcomeUnknownException)
        {
            states.DeactivateAsync(grain).Ignore();
            throw;
        }
        if (write.Applied) await DeactivateAsync(grain, token);
        return write;
    }

    /// <summary>A silo that does not answer is told later, unless it is declared dead.</summary>
    private async Task DeactivateAsync(GrainId? grain, CancellationToken token) =>
        await states.DeactivateAsync(grain).WaitAsync(NoticeTimeout, states.Runtime.Time, token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private async Task MirrorAsync(StateAddress address, StateRules rules, IMovingStorage move, CancellationToken token)
    {
        try
        {
            if (await states.IsMirroredAsync(address.Kind, token))
                await states.MirrorAsync(address, rules, move, token);
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            throw new OutcomeUnknownException(
                $"The change has reached the store, but not the provider that its states migrate to. {failure.Message}");
        }
    }
}
