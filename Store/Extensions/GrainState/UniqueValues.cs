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
    /// Waits until a missing entry proves that a value is free. During a build, a state that the build has not visited
    /// may have it.
    /// </summary>
    /// <exception cref="UnavailableException">The build takes too long.</exception>
    public async Task WaitUntilCheckableAsync(StoredIndex claimed, byte[] entry, CancellationToken token)
    {
        if (change.IsImport || rows.Catalog.Known.IsComplete(claimed.Id)
            || rows.Runtime.Faults.Has(FaultPoint.ClaimDuringBuild) || await HasHadAsync(claimed, entry, token)) return;
        // A move may take days, and the other provider has never kept values unique. The build after it reports them.
        if (rows.HaveArrived is { } haveArrived && !await haveArrived(token)) return;
        DateTimeOffset until = rows.Runtime.Now + LongestWait;
        while (!(await rows.Catalog.ReadAsync(token)).IsComplete(claimed.Id))
        {
            if (rows.Runtime.Now > until)
            {
                throw new UnavailableException($"The unique index '{claimed.Shape.Name}' is being built, so it cannot tell "
                    + $"yet whether the new value of the state {address} is free. Nothing was written. Try again.");
            }
            await rows.Runtime.DelayAsync(CheckPeriod, token);
        }
    }

    /// <summary>Decides about a value that another state has claimed.</summary>
    /// <returns>True if this state has had the value since before the index, so that the build reports it; false if
    /// the value is free again.</returns>
    /// <exception cref="TakenValueException">The state may not have the value.</exception>
    public async Task<bool> IsSharedAsync(StoredIndex claimed, ReadOnlyMemory<byte> entry, CancellationToken token)
    {
        if ((await rows.Catalog.ReadAsync(token)).Find(claimed.Id) is not { } index
            || await rows.Store.GetAsync(entry, default, token) is not { } owner) return false;
        if (index.Stage != IndexStage.Ready && (change.IsImport || await HasHadAsync(index, entry, token))) return true;
        // A build has given this state its entry since its ties were read.
        if (owner.Span.SequenceEqual(address.RowKey)) return false;
        throw new TakenValueException(
            index.Shape.Name, address, StateAddress.Parse(owner.Span) ?? throw RowFormat.Unreadable(entry));
    }

    /// <summary>Whether the stored state has the value of an entry.</summary>
    private async Task<bool> HasHadAsync(StoredIndex index, ReadOnlyMemory<byte> entry, CancellationToken token) =>
        await rows.ReadAsync(address, token) is { Value: { } stored }
        && change.FactsOf!(stored).Values[index.Shape]
            .Any(value => entry.Span[index.Entries(rows.Service).Length..].SequenceEqual(index.EntryOf(value, address)));
}
