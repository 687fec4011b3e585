using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Names an index. A class or service that is null stands for any.</summary>
/// <param name="Service">As a part of a key.</param>
internal sealed record IndexFilter(string? Name, string? Class, string? Service);

/// <summary>Lists, queries, checks and changes the indexes of states. Queries and checks run on a silo.</summary>
internal sealed class IndexOperations(IOperationCaller caller, CancellationToken token)
{
    private IStateEditor Silos => caller.States ?? throw NoSilo();

    /// <param name="service">Null for all services.</param>
    public IAsyncEnumerable<(string Service, StoredIndex Index)> ListAsync(string? service = null) =>
        IndexCatalogRow.ListAsync(caller.Store, token).Where(one => (service ?? one.Service) == one.Service);

    /// <summary>Finds the next page of states.</summary>
    public async Task<IndexHits> QueryAsync(IndexFilter filter, IndexSearch search)
    {
        (string service, IndexShape shape) = await FindForSearchAsync(filter, search);
        return await Silos.QueryAsync(service, shape, search, token) ?? throw NoSilo();
    }

    /// <summary>Finds the index, and returns the whole query, which runs while it is enumerated.</summary>
    public async Task<IAsyncEnumerable<StateAddress>> BeginQueryAsync(IndexFilter filter, IndexSearch search)
    {
        (string service, IndexShape shape) = await FindForSearchAsync(filter, search);
        return Silos.QueryAllAsync(service, shape, search, token).Select(row => StateAddress.Parse(row)!);
    }

    public async Task<long> CountAsync(IndexFilter filter, IndexSearch search)
    {
        (string service, IndexShape shape) = await FindForSearchAsync(filter, search);
        return await Silos.CountAsync(service, shape, search, token);
    }

    /// <summary>Compares an index with the states, one part after the other.</summary>
    public async IAsyncEnumerable<IndexCheck> CheckAsync(IndexFilter filter)
    {
        foreach ((string service, StoredIndex index) in await FindAsync(filter))
        {
            if (index.Stage != IndexStage.Ready)
                throw new AdministrationRefusedException("the index is not built; see state indexes");
            byte[]? after = null;
            do
            {
                IndexCheck part = await Silos.CheckAsync(service, index.Id, after, token) ?? throw NoSilo();
                yield return part;
                after = part.Next;
            }
            while (after is not null);
        }
    }

    public Task RebuildAsync(IndexFilter filter) =>
        ChangeAsync("state rebuild", filter, (catalog, shape) => catalog.Rebuild(shape));

    public Task DropAsync(IndexFilter filter) => ChangeAsync("state drop", filter, (catalog, shape) =>
        catalog.Indexes.Where(index => index.Shape == shape).Aggregate(catalog, (rest, index) => rest.Drop(index)));

    private static ObstacleException NoSilo() => new(new Obstacle.NoSilo());

    private async Task ChangeAsync(
        string action, IndexFilter filter, Func<IndexCatalog, IndexShape, IndexCatalog> change)
    {
        List<(string Service, StoredIndex Index)> found = await FindAsync(filter);
        (string service, StoredIndex last) = found[^1];
        caller.Audited = AuditedAction.OfIndex(action, service, last.Shape);
        await new IndexCatalogRow(caller.Store, service)
            .ChangeAndKeepUpAsync(found.Select(one => one.Index.Shape), change, token);
    }

    private async Task<(string Service, IndexShape Shape)> FindForSearchAsync(IndexFilter filter, IndexSearch search)
    {
        if (search is { Value: not null } and ({ First: not null } or { Before: not null }))
            throw new ObstacleException(new Obstacle.ValueAndRange());
        (string service, StoredIndex index) = (await FindAsync(filter))[^1];
        return (service, index.Shape);
    }

    /// <summary>A name has two indexes if silos disagree on whether it is unique.</summary>
    private async Task<List<(string Service, StoredIndex Index)>> FindAsync(IndexFilter filter)
    {
        List<(string Service, StoredIndex Index)> found = await ListAsync(filter.Service)
            .Where(one => one.Index.Shape.Name == filter.Name)
            .Where(one => (filter.Class ?? one.Index.Shape.Class) == one.Index.Shape.Class)
            .ToListAsync(token);
        return found.DistinctBy(one => (one.Service, one.Index.Shape.Class)).Count() switch
        {
            0 => throw new ObstacleException(new Obstacle.NoSuchIndex(filter.Class)),
            1 => [.. found.GroupBy(one => one.Index.Shape).Select(same => same.Last())],
            _ => throw new ObstacleException(new Obstacle.SeveralIndexes()),
        };
    }
}
