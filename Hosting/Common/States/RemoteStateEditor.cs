using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>Sends an operator's changes of states to the silos.</summary>
internal sealed class RemoteStateEditor(IGrainFactory grains) : IStateEditor
{
    private readonly RemoteStateCalls _calls = new(grains);

    public async Task<RecordWrite?> PutAsync(
        StateAddress address, ReadOnlyMemory<byte>? value, RecordVersion expected, CancellationToken token)
    {
        try
        {
            return await _calls.Grain.Put(address.RowKey, address.WholeId, value?.ToArray(), expected.ETag, token)
                is var (applied, version)
                ? new RecordWrite(applied, new RecordVersion(version, HasChunks: false))
                : null;
        }
        catch (KvGrainException denied) when (denied.Code == AccessDeniedException.ErrorCode)
        {
            throw new AccessDeniedException(denied.Message);
        }
    }

    public async Task<bool?> EraseAsync(string service, byte[] grainType, byte[] key, CancellationToken token)
    {
        try
        {
            return await _calls.Erase(service, new GrainId(new GrainType(grainType), new IdSpan(key)), token);
        }
        catch (KvGrainException denied) when (denied.Code == AccessDeniedException.ErrorCode)
        {
            throw new AccessDeniedException(denied.Message);
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            throw new OutcomeUnknownException("The silo that was asked does not answer. Repeat the request.", failure);
        }
    }

    public async Task<IndexCheck?> CheckAsync(string service, long index, byte[]? after, CancellationToken token) =>
        await _calls.Grain.Check(service, index, after, token) is var (rows, problems, next)
            ? new IndexCheck(rows, problems, next)
            : null;

    public async Task<IndexHits?> QueryAsync(
        string service, IndexShape index, IndexSearch search, CancellationToken token)
    {
        if (await _calls.Grain.FindStep(service, index.Class, QueryOf(index, search), token) is not { } page)
            return null;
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
        (GrainKeyKind?)await AskAsync(_calls.Grain.FindKeyKind(grainType, token));

    public async Task<(SlowRequest[] Requests, string[] Missing)> ListSlowAsync(CancellationToken token)
    {
        SlowList[] silos = await AskAsync(_calls.Grain.ListSlow(token));
        return ([.. silos.SelectMany(silo => (silo.Requests ?? []).Select(one =>
                new SlowRequest(silo.Silo, one.Time, one.Duration, one.Operation, StateAddress.Parse(one.RowKey)!)))],
            [.. silos.Where(silo => silo.Requests is null).Select(silo => silo.Silo)]);
    }

    private static async Task<T> AskAsync<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch (Exception failure) when (failure is OrleansException or TimeoutException)
        {
            throw new UnavailableException("The silo that was asked does not answer. Try again.");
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
        await _calls.Grain.FindStep(service, index.Class, step, token)
        ?? throw new AdministrationRefusedException("This needs a running silo that has the index.");
}
