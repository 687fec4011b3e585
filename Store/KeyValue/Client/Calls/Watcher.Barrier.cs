using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>The barrier, which tells when the caller of a watch has every acknowledged write.</content>
internal sealed partial class Watcher
{
    // Null unless the caller uses barriers.
    private volatile Progress? _progress;

    /// <summary>Must be called before the watch begins.</summary>
    public void AllowBarriers() => _progress = new Progress(Token: null, Starts: 0, ClustersReplaced: 0);

    /// <summary>
    /// Waits until the caller has taken every write that was acknowledged before this call, or has taken another
    /// <see cref="ChangeKind.Start"/>. Any thread may call it, and the watch continues meanwhile.
    /// </summary>
    /// <param name="starts">How many starts the caller has taken; at least one.</param>
    /// <exception cref="UnavailableException">A group did not answer before the deadline.</exception>
    public async Task PassBarrierAsync(int starts, FaultPoints faults, CancellationToken token)
    {
        List<WatchedChange>? due = null;
        for (Progress at = _progress!; at.Starts <= starts; at = _progress!)
        {
            if (at.Starts == starts)
            {
                due ??= await FindDueAsync(at, faults, token);
                if (due is not null && HasPassed(at.Token!, due)) return;
            }
            await at.Superseded.Task.WaitAsync(token);
        }
    }

    /// <summary>Called only while the caller has taken all that the positions include.</summary>
    private void RecordProgress(int starts, int clustersReplaced)
    {
        if (_progress is not { } before) return;
        _progress = new Progress(_positions.ToToken(), starts, clustersReplaced);
        before.Superseded.SetResult();
    }

    /// <returns>The committed changes after a position; null if the store does not have them all.</returns>
    private async Task<List<WatchedChange>?> FindDueAsync(Progress at, FaultPoints faults, CancellationToken token)
    {
        if (await client.CatchUpAsync(range, at.Token, token) is not { } found) return null;
        // A transaction is acknowledged before every group has applied it. A read of a prepared key waits for that.
        ReadOnlyMemory<byte>[] prepared = [.. found.Changes.Where(IsPrepared).Select(change => change.Key)];
        if (prepared.Length > 0 && !faults.Has(FaultPoint.BarrierIgnoresPrepared))
        {
            await client.GetManyAsync(prepared, cancellationToken: token);
            if (await client.CatchUpAsync(range, found.Token, token) is not { } applied) return null;
            found.Changes.AddRange(applied.Changes);
        }
        found.Changes.RemoveAll(IsPrepared);
        return at.ClustersReplaced == client.ClustersReplaced ? found.Changes : null;

        static bool IsPrepared(WatchedChange change) => change.Version == 0;
    }

    /// <summary>Removes the changes that a position includes, and says whether none is left.</summary>
    private bool HasPassed(WatchToken position, List<WatchedChange> due)
    {
        IReadOnlyList<WatchPosition> parts = new WatchPositions(range, position).All;
        due.RemoveAll(change =>
            change.Version <= parts.First(
                part => new KeyRange(part.Start, part.End).Contains(change.Key.Span)).Version);
        return due.Count == 0;
    }

    /// <param name="Token">Null before the first start.</param>
    private sealed record Progress(WatchToken? Token, int Starts, int ClustersReplaced)
    {
        // With asynchronous continuations, WaitAsync would pass through the thread pool, and leave the injected
        // scheduler.
        public TaskCompletionSource Superseded { get; } = new();
    }
}
