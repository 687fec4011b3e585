namespace Orleans.Raft.Extensions;

/// <summary>Decides whether one change of a state may take the values that it has in unique indexes.</summary>
internal sealed class UniqueValues(StateRows rows, StateAddress address, StateChange change)
{
    /// <summary>Decides about a value that another state has claimed.</summary>
    /// <returns>True if this state has had the value since before the index, so that the build reports it; false if
    /// the value is free again.</returns>
    /// <exception cref="TakenValueException">The state may not have the value.</exception>
    public async Task<bool> IsSharedAsync(StoredIndex claimed, ReadOnlyMemory<byte> entry, CancellationToken token)
    {
        if ((await rows.Catalog.ReadAsync(token)).Find(claimed.Id) is not { } index
            || await rows.Store.GetAsync(entry, default, token) is not { } owner) return false;
        if (index.Stage != IndexStage.Ready && (change.IsImport || await HasHadAsync(index, entry, token))) return true;
        throw new TakenValueException(
            index.Shape.Name, address, StateAddress.Parse(owner.Span) ?? throw RowFormat.Unreadable(entry));
    }

    /// <summary>Whether the stored state has the value of an entry.</summary>
    private async Task<bool> HasHadAsync(StoredIndex index, ReadOnlyMemory<byte> entry, CancellationToken token) =>
        await rows.ReadAsync(address, token) is { Value: { } stored }
        && change.FactsOf!(stored).Values[index.Shape]
            .Any(value => entry.Span[index.Entries(rows.Service).Length..].SequenceEqual(index.EntryOf(value, address)));
}
