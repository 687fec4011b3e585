using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Client;

/// <summary>Sends an operator's changes of states to the silos.</summary>
internal sealed class RemoteStateEditor(IGrainFactory grains) : IStateEditor
{
    private readonly RemoteStateCalls _calls = new(grains);

    public async Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, RecordVersion expected, CancellationToken token) =>
        await _calls.Grain.Put(address.RowKey, address.WholeId, value?.ToArray(), expected.ETag, token)
            is var (applied, version)
            ? new RecordWrite(applied, new RecordVersion(version, HasChunks: false))
            : null;

    public async Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token) =>
        await _calls.Grain.Check(service, index, after, token) is var (rows, problems, next)
            ? new IndexCheck(rows, problems, next)
            : null;

    public async Task<IndexHits?> QueryAsync(
        string service, IndexShape index, IndexSearch search, CancellationToken token)
    {
        IndexQuery query = QueryOf(index, search);
        // Version 0.3.0 has only the first of these calls, and would ignore the order.
        if (!query.IsReversed)
            return await _calls.Grain.Find(service, index.Class, query, token) is var (states, next) ? new IndexHits(states, next) : null;
        StatePage<byte[]> page = await FindStepAsync(service, index, query, token);
        return new IndexHits(Array.ConvertAll(page.States, state => (state.State, state.Place)), page.Next);
    }

    public Task<long> CountAsync(string service, IndexShape index, IndexSearch search, CancellationToken token) =>
        QueryMessages.CountAsync(QueryOf(index, search), (step, ending) => FindStepAsync(service, index, step, ending), token);

    public IAsyncEnumerable<byte[]> QueryAllAsync(
        string service, IndexShape index, IndexSearch search, CancellationToken token) =>
        QueryMessages.RunAsync(
            QueryOf(index, search), (step, ending) => FindStepAsync(service, index, step, ending), token)
            .Select(state => state.State);

    public async Task<GrainKeyKind?> FindKeyKindAsync(byte[] grainType, CancellationToken token) =>
        (GrainKeyKind?)await AskAsync(_calls.Grain.FindKeyKind(grainType, token), "The application's spelling of keys");

    public async Task<(SlowRequest[] Requests, string[] Missing)> ListSlowAsync(CancellationToken token)
    {
        SlowList[] silos = await AskAsync(_calls.Grain.ListSlow(token), "The list of slow requests");
        return ([.. silos.SelectMany(silo => (silo.Requests ?? []).Select(one =>
                new SlowRequest(silo.Silo, one.Time, one.Duration, one.Operation, StateAddress.Parse(one.RowKey)!)))],
            [.. silos.Where(silo => silo.Requests is null).Select(silo => silo.Silo)]);
    }

    private static async Task<T> AskAsync<T>(Task<T> call, string what)
    {
        try
        {
            return await OnNewSiloAsync(call, what);
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            throw new UnavailableException("The silo that was asked does not answer. Try again.");
        }
    }

    private static async Task<T> OnNewSiloAsync<T>(Task<T> call, string what)
    {
        try
        {
            return await call;
        }
        catch (KvGrainException old) when (old.Code == "UpgradeNeeded")
        {
            throw new UpgradeNeededException($"{what} needs all silos to run version 0.4.0 or later.");
        }
    }

    private static IndexQuery QueryOf(IndexShape index, IndexSearch search)
    {
        IndexQuery query = search.Value is { } value
            ? IndexQuery.Of(index.Name, value, search.After)
            : IndexQuery.Between(index.Name, search.First, search.Before, search.After);
        return query with { Limit = search.Limit, IsReversed = search.IsReversed };
    }

    private async Task<StatePage<byte[]>> FindStepAsync(
        string service, IndexShape index, IndexQuery step, CancellationToken token) =>
        await OnNewSiloAsync(_calls.Grain.FindStep(service, index.Class, step, token), "This query")
        ?? throw new AdministrationRefusedException("This needs a running silo that has the index.");
}
