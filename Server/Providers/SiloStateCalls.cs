using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;
using Orleans.Transactions.Abstractions;

namespace Orleans.Raft.Server;

/// <summary>Does on this silo what applications and operators ask about states.</summary>
internal sealed class SiloStateCalls(SiloStates states, IServiceProvider services) : IStateCalls, IStateEditor
{
    private readonly StateQueries _queries = new(states);

    public Task<StatePage<T>?> List<T>(
        GrainType type, string name, string provider, string? after, CancellationToken cancellationToken) =>
        _queries.ListAsync<T>(states.KindOf(provider, type, name), after, cancellationToken);

    public Task<StatePage<T>?> Query<T>(IndexQuery query, CancellationToken cancellationToken) =>
        _queries.QueryAsync<T>(query, cancellationToken);

    public async Task<bool?> TryDeleteTransactional<T>(
        GrainId grain, string name, string provider, CancellationToken cancellationToken) where T : class, new() =>
        // Orleans looks for a state's storage in this order.
        (services.GetKeyedService<ITransactionalStateStorageFactory>(provider)
            ?? (object?)services.GetKeyedService<IGrainStorage>(provider)) switch
        {
            RaftTransactionalStorageFactory own => await own.TryDeleteAsync(new(grain, name), cancellationToken),
            RaftGrainStorage own => await own.TryDeleteTransactionalAsync<T>(new(grain, name), cancellationToken),
            _ => null,
        };

    public async Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte> value, RecordVersion expected, CancellationToken token)
    {
        if (states.RulesOf(address.Kind) is not { } rules || states.OptionsOf(address.Kind) is not { } options)
            return null;
        if (value.Length > options.MaxStateBytes)
            throw new KeyValueArgumentException("ValueTooLarge",
                $"MaxStateBytes allows {options.MaxStateBytes} bytes.");
        StateFacts facts;
        try
        {
            facts = rules.FactsOf(value, options);
        }
        catch (Exception failure)
        {
            throw new KeyValueArgumentException("BadArgument",
                $"The grain could not read this as {rules.Class}, so nothing was written: {failure.Message}");
        }
        await states.Rows.Layout.RequireMovedAsync(token);
        await states.RegisterAsync(rules, address.Kind, token);
        try
        {
            return await states.Rows.ChangeAsync(address, expected, new StateChange(value, facts)
            {
                KeepsRow = !options.DeleteStateOnClear,
                FactsOf = stored => rules.FactsOf(stored, options),
            }, token);
        }
        catch (InvalidOperationException refused)
        {
            throw new AdministrationRefusedException(refused.Message);
        }
    }

    public async Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token) =>
        service == states.Rows.Service && (await states.Rows.Catalog.ReadAsync(token)).Find(index) is { } stored
        && states.KeeperOf(stored) is { } keeper
            ? await keeper.CheckAsync(after, token)
            : null;
}
