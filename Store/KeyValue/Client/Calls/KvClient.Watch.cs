using System.Runtime.CompilerServices;

namespace Orleans.Raft.KeyValue;

/// <content>Watches.</content>
public sealed partial class KvClient
{
    private WatchSender? _watchSender;

    /// <summary>How often a new cluster has taken the place of the one that this client knew.</summary>
    internal int ClustersReplaced => Known.ClustersReplaced;

    internal bool IsDisposed => Queue.IsClosed;

    /// <inheritdoc/>
    public IAsyncEnumerable<Change> WatchAsync(KeyRange range, WatchToken? from = null,
        CancellationToken cancellationToken = default) => FollowAsync(range, from, created: null, cancellationToken);

    /// <param name="created">Gets the watcher before its first event, for a caller that needs barriers.</param>
    internal async IAsyncEnumerable<Change> FollowAsync(KeyRange range, WatchToken? from, Action<Watcher>? created,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        range = new KeyRange(Copy(range.Start), Copy(range.End));
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckBound(range.Start, routes.Limits);
        ArgumentChecks.CheckEnd(range.End, routes.Limits);
        if (!range.End.IsEmpty && range.Start.Span.SequenceCompareTo(range.End.Span) >= 0)
            throw new KeyValueArgumentException("BadArgument", "The range to watch is empty; its start must be below its end.");
        WatchSender sender = LazyInitializer.EnsureInitialized(ref _watchSender, () => new WatchSender(this, _time));
        var watcher = new Watcher(this, sender, range, from);
        created?.Invoke(watcher);
        bool skips = Skips(range);
        sender.NoteStarted();
        try
        {
            await foreach (Change change in watcher.FollowAsync(cancellationToken))
                if (!skips || !ReservedKeys.Contains(change.Key.Span)) yield return change;
        }
        finally
        {
            watcher.End();
            sender.NoteEnded();
        }
    }
}
