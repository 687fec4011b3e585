namespace Orleans.Raft.Extensions;

/// <summary>Adds an index to the catalog, or more kinds of states to an index.</summary>
internal sealed class IndexAdder(StateRows rows)
{
    /// <summary>Ends with the guards written. An index that was ready stays so if the new kinds have no states.</summary>
    /// <param name="creates">If false, an index that has been dropped stays away.</param>
    public async Task AddAsync(IndexShape shape, string[] kinds, bool creates, CancellationToken token)
    {
        StoredIndex? before = (await rows.Catalog.ReadAsync(token)).Find(shape);
        string[] added = [.. kinds.Except(before?.Kinds ?? [])];
        // Nobody may take a value that one of those states has.
        bool reguardsAllKinds = shape.IsUnique && before is not null && await HasStatesAsync(added, token);
        StoredIndex? after = null;
        await rows.Catalog.ChangeAsync(catalog =>
        {
            before = catalog.Find(shape);
            IndexCatalog next = creates || before is not null ? catalog.Add(shape, kinds, reguardsAllKinds) : catalog;
            after = next.Find(shape);
            return next;
        }, token);
        await rows.Catalog.KeepUpAsync(token);

        // From now on every write of the new kinds keeps the index up, as those of the others always have.
        if (before is not { Stage: IndexStage.Ready } || after is not { Stage: IndexStage.Building }
            || await HasStatesAsync(after.Kinds.Except(before.Kinds), token)) return;
        await rows.Catalog.ChangeAsync(catalog =>
            catalog.Find(after.Id) is { Stage: IndexStage.Building } now && now.Kinds.SequenceEqual(after.Kinds)
                ? catalog.Update(before with { Kinds = after.Kinds })
                : catalog, token);
    }

    private ValueTask<bool> HasStatesAsync(IEnumerable<string> kinds, CancellationToken token) => kinds.ToAsyncEnumerable()
        .SelectMany(kind => new StateBrowser(rows.Store).ScanAsync(kind, keysOnly: true, after: null, token)).AnyAsync(token);
}
