using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Decides whether one change of a state may take the values that it has in unique indexes.</summary>
internal sealed class UniqueValues(StateRows rows, StateAddress address, StateChange change)
{
    /// <summary>Less than the time after which Orleans gives up a grain's call.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan CheckPeriod = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Does what must come before an entry proves that the state has a value. Another build may have given that value
    /// to another state, and left the entry behind.
    /// </summary>
    public async ValueTask RefreshEntriesAsync(IndexCatalog catalog, StoredIndex[] indexes, CancellationToken token)
    {
        foreach (StoredIndex index in indexes)
        {
            if (index.Shape.IsUnique && await rows.Roles.RoleOfAsync(catalog, index, token) == IndexRole.Own)
                await KeeperOf(index).UpdateIfMarkedAsync(address, token);
        }
    }

    /// <summary>Does what must come before a missing entry proves that a value is free.</summary>
    /// <exception cref="UnavailableException">The build of an index takes too long.</exception>
    public async ValueTask PrepareAsync(
        IndexCatalog catalog, IReadOnlyList<(StoredIndex Index, byte[] Key)> claims, CancellationToken token)
    {
        foreach ((StoredIndex index, byte[] entry) in claims)
        {
            IndexRole role = await rows.Roles.RoleOfAsync(catalog, index, token);
            if (index.Stage == IndexStage.Building) await WaitUntilCheckableAsync(index, role, entry, token);
            // Another build may have given the value to a state, and has then only marked that state.
            if (role == IndexRole.Own) await KeeperOf(index).UpdateMarkedAsync(token);
        }
    }

    private IndexKeeper KeeperOf(StoredIndex index) =>
        new(rows, index, (_, stored) => change.FactsOf!(stored).Values[index.Shape]);

    /// <summary>
    /// Waits until a missing entry proves that a value is free. During a build, a state that the build has not visited
    /// may have it.
    /// </summary>
    /// <exception cref="UnavailableException">The build takes too long.</exception>
    private async Task WaitUntilCheckableAsync(
        StoredIndex claimed, IndexRole role, byte[] entry, CancellationToken token)
    {
        if (change.IsImport || IsComplete(rows.Catalog.Known)
            || rows.Runtime.Faults.Has(FaultPoint.ClaimDuringBuild) || await HasHadAsync(claimed, entry, token)) return;
        // A move may take days, and the other provider has never kept values unique. The build after it reports them.
        if (rows.HaveArrived is { } haveArrived && !await haveArrived(token)) return;
        DateTimeOffset until = rows.Runtime.Now + LongestWait;
        while (!IsComplete(await rows.Catalog.ReadAsync(token)))
        {
            if (rows.Runtime.Now > until)
            {
                throw new UnavailableException($"The unique index '{claimed.Shape.Name}' is being built, so it cannot tell "
                    + $"yet whether the new value of the state {address} is free. Nothing was written. Try again.");
            }
            await rows.Runtime.DelayAsync(CheckPeriod, token);
        }

        // A predecessor with another function cannot tell whether a value is free.
        bool IsComplete(IndexCatalog catalog) => role == IndexRole.Undisputed
            ? catalog.IsComplete(claimed.Id)
            : catalog.Find(claimed.Id)?.Stage != IndexStage.Building;
    }

    /// <summary>Decides about a value that another state has claimed.</summary>
    /// <returns>True if this state has had the value since before the index, so that the build reports it; false if
    /// the value is free again.</returns>
    /// <exception cref="TakenValueException">The state may not have the value.</exception>
    public async Task<bool> IsSharedAsync(StoredIndex claimed, ReadOnlyMemory<byte> entry, CancellationToken token)
    {
        IndexCatalog catalog = await rows.Catalog.ReadAsync(token);
        if (catalog.Find(claimed.Id) is not { } index
            || await rows.Store.GetAsync(entry, default, token) is not { } owner) return false;
        IndexRole role = await rows.Roles.RoleOfAsync(catalog, index, token);
        // Only this build's own index decides.
        if (role == IndexRole.Foreign) return true;
        if ((index.Stage != IndexStage.Ready || role == IndexRole.Own)
            && (change.IsImport || await HasHadAsync(index, entry, token))) return true;
        // A build has given this state its entry since its ties were read.
        if (owner.Span.SequenceEqual(address.RowKey)) return false;
        throw new TakenValueException(
            index.Shape.Name, address, StateAddress.Parse(owner.Span) ?? throw RowFormat.Unreadable(entry));
    }

    /// <summary>Whether the stored state has the value of an entry.</summary>
    private async Task<bool> HasHadAsync(StoredIndex index, ReadOnlyMemory<byte> entry, CancellationToken token) =>
        await rows.ReadAsync(address, token) is { Value: { } stored }
        && KeeperOf(index).KnownValuesOf(address, stored)
            .Any(value => entry.Span[index.Entries(rows.Service).Length..].SequenceEqual(index.EntryOf(value, address)));
}
