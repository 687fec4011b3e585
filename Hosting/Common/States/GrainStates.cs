using System.Runtime.CompilerServices;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Turns the calls of <see cref="IGrainStates"/> into calls for pages.</summary>
internal sealed class GrainStates(IStateCalls calls, IGrainFactory grains) : IGrainStates
{
    public IAsyncEnumerable<StoredState<TState>> ListAsync<TGrain, TState>(string stateName, string? after = null,
        string provider = "Default", CancellationToken cancellationToken = default) where TGrain : IAddressable
    {
        ArgumentNullException.ThrowIfNull(stateName);
        ArgumentException.ThrowIfNullOrWhiteSpace(provider);
        GrainType type = grains.GetGrain(typeof(TGrain), "any").GetGrainId().Type;
        return ProviderSpans.Query("ListStates", type.ToString()!, index: null, PagesAsync(async (place, token) =>
            await calls.List<TState>(type, stateName, provider, place, token) ?? throw NoStorage(provider),
            after, cancellationToken));
    }

    public IStateIndex<TState> Index<TState>(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return new StateIndex<TState>(calls, name);
    }

    public async Task<bool> TryDeleteTransactionalAsync<TState>(GrainId grain, string stateName,
        string provider = "Default", CancellationToken cancellationToken = default) where TState : class, new()
    {
        ArgumentNullException.ThrowIfNull(stateName);
        ArgumentException.ThrowIfNullOrWhiteSpace(provider);
        return await calls.TryDeleteTransactional<TState>(grain, stateName, provider, cancellationToken)
            ?? throw NoStorage(provider);
    }

    public IAsyncEnumerable<StateVersion<TState>> ListVersionsAsync<TState>(
        GrainId grain, string stateName, string provider = "Default", CancellationToken cancellationToken = default) =>
        ProviderSpans.Query("ListVersions", grain.Type.ToString()!, index: null,
            VersionsAsync<TState>(QueryOf(grain, stateName, provider), cancellationToken));

    public Task<StateVersion<TState>?> ReadAsOfAsync<TState>(GrainId grain, string stateName, DateTimeOffset moment,
        string provider = "Default", CancellationToken cancellationToken = default) =>
        ProviderSpans.Query("ReadAsOf", grain.Type.ToString()!, index: null,
                VersionsAsync<TState>(QueryOf(grain, stateName, provider) with { Moment = moment }, cancellationToken))
            .FirstOrDefaultAsync(cancellationToken).AsTask();

    public async Task<long> EraseHistoryAsync(GrainId grain, CancellationToken cancellationToken = default)
    {
        RequireId(grain);
        return await calls.EraseHistory(grain, cancellationToken)
            ?? throw new InvalidOperationException($"The store has no states of the grain type '{grain.Type}'. Pass the result of GetGrainId().");
    }

    public async Task<bool> EraseAsync(GrainId grain, CancellationToken cancellationToken = default)
    {
        RequireId(grain);
        return await calls.Erase(service: null, grain, cancellationToken) ?? throw new InvalidOperationException(
            $"No silo has the grain type '{grain.Type}'. Pass the result of GetGrainId(), or use kv state erase.");
    }

    private static void RequireId(GrainId grain)
    {
        if (grain.IsDefault) throw new ArgumentException("This names no grain. Pass the result of GetGrainId().", nameof(grain));
    }

    private static VersionQuery QueryOf(GrainId grain, string stateName, string provider)
    {
        RequireId(grain);
        ArgumentNullException.ThrowIfNull(stateName);
        ArgumentException.ThrowIfNullOrWhiteSpace(provider);
        return new(grain, stateName, provider);
    }

    private static InvalidOperationException NoStorage(string provider) =>
        new($"Orleans.Raft has no storage with the name '{provider}', or a migration to or from it is under way.");

    private static async IAsyncEnumerable<StoredState<T>> PagesAsync<T>(
        Func<string?, CancellationToken, Task<StatePage<T>>> read, string? after,
        [EnumeratorCancellation] CancellationToken token)
    {
        do
        {
            StatePage<T> page = await read(after, token);
            foreach (StoredState<T> state in page.States) yield return state;
            after = page.Next;
        }
        while (after is not null);
    }

    private async IAsyncEnumerable<StateVersion<T>> VersionsAsync<T>(VersionQuery query, [EnumeratorCancellation] CancellationToken token)
    {
        while (true)
        {
            VersionPage<T> page = await calls.History<T>(query, token) ?? throw NoStorage(query.Provider);
            foreach (StateVersion<T> version in page.Versions) yield return version;
            if (!page.HasMore) yield break;
            query = query with { Before = page.Versions[^1].Version };
        }
    }

    private sealed class StateIndex<T>(IStateCalls calls, string name) : IStateIndex<T>
    {
        public Task<StoredState<T>?> FindAsync(object value, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(value);
            byte[] first = IndexValues.Encode(value);
            return RunAsync(new(name, first, KeyRange.Of(first).End.ToArray(), FindsOne: true, After: null), cancellationToken)
                .FirstOrDefaultAsync(cancellationToken).AsTask();
        }

        public IAsyncEnumerable<StoredState<T>> FindAllAsync(
            object value, string? after = null, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(value);
            return RunAsync(IndexQuery.Of(name, value, after), cancellationToken);
        }

        public IAsyncEnumerable<StoredState<T>> RangeAsync(
            object? first, object? before, string? after = null, CancellationToken cancellationToken = default) =>
            RunAsync(IndexQuery.Between(name, first, before, after), cancellationToken);

        public IAsyncEnumerable<StoredState<T>> ReverseRangeAsync(
            object? first, object? before, int limit, string? after = null, CancellationToken cancellationToken = default)
        {
            ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
            return RunAsync(IndexQuery.Between(name, first, before, after) with { IsReversed = true, Limit = limit }, cancellationToken);
        }

        public Task<long> CountAsync(object value, CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(value);
            return CountAsync(IndexQuery.Of(name, value, after: null), cancellationToken);
        }

        public Task<long> CountRangeAsync(object? first, object? before, CancellationToken cancellationToken = default) =>
            CountAsync(IndexQuery.Between(name, first, before, after: null), cancellationToken);

        private Task<long> CountAsync(IndexQuery query, CancellationToken token) =>
            ProviderSpans.Query("CountStates", typeof(T).Name, name, AsyncEnumerable.Repeat(query, 1)
                    .Select(async (one, ending) => await QueryMessages.CountAsync(one, AskAsync, ending)))
                .SingleAsync(token).AsTask();

        private IAsyncEnumerable<StoredState<T>> RunAsync(IndexQuery query, CancellationToken cancellationToken) =>
            ProviderSpans.Query("QueryStates", typeof(T).Name, name, QueryMessages.RunAsync(query, AskAsync, cancellationToken));

        private async Task<StatePage<T>> AskAsync(IndexQuery step, CancellationToken token) =>
            await calls.Query<T>(step, token)
            ?? throw new InvalidOperationException($"The class {typeof(T)} has no index '{name}'. Add it to the silos with AddStateIndex.");
    }
}
