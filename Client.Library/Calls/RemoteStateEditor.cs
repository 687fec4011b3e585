using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Client;

/// <summary>Sends an operator's changes of states to the silos.</summary>
/// <remarks>Silos compile this file too.</remarks>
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
        IndexQuery query = search.Value is { } value
            ? IndexQuery.Of(index.Name, value, search.After)
            : IndexQuery.Between(index.Name, search.First, search.Before, search.After);
        return await _calls.Grain.Find(service, index.Class, query with { Limit = search.Limit }, token)
            is var (states, next)
            ? new IndexHits(states, next)
            : null;
    }
}
