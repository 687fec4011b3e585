using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>
/// Holds the watches opened through <see cref="IKvGrain.GetChanges"/>. A watch stays open between calls, so that its
/// position in each group keeps advancing even when nothing changes in the watched range. Thread-safe.
/// </summary>
/// <param name="follow">Opens a watch, like <see cref="KvClient.FollowAsync"/>.</param>
/// <param name="stopping">Ends waiting calls, which would otherwise delay the silo's stop.</param>
internal sealed class OpenWatches(OpenWatches.Follow follow, CancellationToken stopping)
{
    /// <summary>
    /// How many watches may wait for their next call, and how many bytes of changes they may hold together. The oldest
    /// or the largest is closed to make room, and its next call opens it again from its token.
    /// </summary>
    internal const int MaxKept = 1024, MaxKeptBytes = 32 << 20;

    private const int MaxPageChanges = 1000;
    private const int MaxPageBytes = 1 << 20;

    /// <summary>How long a call waits for a change.</summary>
    private static readonly TimeSpan s_longestWait = TimeSpan.FromSeconds(5);

    /// <summary>How long a watch waits for its next call.</summary>
    private static readonly TimeSpan s_keptFor = TimeSpan.FromSeconds(10);

    // Each cursor is valid for one call. A call that is retried after a lost reply does not find its cursor, and opens
    // a new watch from its token.
    private readonly OrderedDictionary<Guid, (OpenWatch Watch, Timer Expiry)> _kept = [];
    private readonly Lock _lock = new();

    internal delegate IAsyncEnumerable<Change> Follow(
        KeyRange range, WatchToken? from, Action<IUnreadChanges> created, CancellationToken cancellationToken);

    public async Task<KvChangePage> GetChangesAsync(KvWatch asked)
    {
        OpenWatch? watch = Take(asked.Cursor);
        if (watch is null || !watch.IsAt(asked))
        {
            watch?.Dispose();
            watch = new OpenWatch(follow, asked, stopping);
        }
        try
        {
            KvChange[] changes = await watch.ReadAsync();
            return new KvChangePage(changes, watch.Position with { Cursor = Keep(watch) });
        }
        catch (Exception failure)
        {
            watch.Dispose();
            if (failure is not OperationCanceledException) throw;
            throw new UnavailableException("The watch's host is stopping; ask for the changes again.");
        }
    }

    private Guid Keep(OpenWatch watch)
    {
        var cursor = Guid.NewGuid();
        List<OpenWatch> closed = [];
        lock (_lock)
        {
            _kept[cursor] = (watch, new Timer(_ => Take(cursor)?.Dispose(), null, s_keptFor, Timeout.InfiniteTimeSpan));
            if (_kept.Count > MaxKept) closed.Add(Take(_kept.GetAt(0).Key)!);
            while (_kept.Values.Sum(kept => kept.Watch.UnreadBytes) > MaxKeptBytes)
                closed.Add(Take(_kept.MaxBy(kept => kept.Value.Watch.UnreadBytes).Key)!);
        }
        foreach (OpenWatch one in closed) one.Dispose();
        return cursor;
    }

    private OpenWatch? Take(Guid cursor)
    {
        lock (_lock)
        {
            if (!_kept.Remove(cursor, out (OpenWatch Watch, Timer Expiry) kept)) return null;
            kept.Expiry.Dispose();
            return kept.Watch;
        }
    }

    /// <summary>One watch, for one call at a time.</summary>
    private sealed class OpenWatch : IDisposable
    {
        private readonly CancellationTokenSource _closed;
        private readonly IAsyncEnumerator<Change> _changes;
        private Task<bool> _next;
        private volatile IUnreadChanges? _unread;

        public OpenWatch(Follow follow, KvWatch position, CancellationToken stopping)
        {
            WatchToken? from = position.Token is { } token ? WatchToken.Parse(token) : null;
            Position = position;
            _closed = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            _changes = follow(new KeyRange(position.Start, position.End), from, made => _unread = made, _closed.Token)
                .GetAsyncEnumerator(_closed.Token);
            _next = _changes.MoveNextAsync().AsTask();
        }

        /// <summary>The range, and the token of the last change that was read.</summary>
        public KvWatch Position { get; private set; }

        public long UnreadBytes => _unread?.UnreadBytes ?? 0;

        public bool IsAt(KvWatch asked) => asked.Token == Position.Token
            && asked.Start.AsSpan().SequenceEqual(Position.Start) && asked.End.AsSpan().SequenceEqual(Position.End);

        /// <summary>Waits a limited time for a change, then returns a page of the changes that are available.</summary>
        public async Task<KvChange[]> ReadAsync()
        {
            // Do not throw here. If the watch has failed, the loop below throws its exception.
            await ((Task)_next).WaitAsync(s_longestWait).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            var page = new List<KvChange>();
            int bytes = 0;
            while (page.Count < MaxPageChanges && bytes < MaxPageBytes && _next.IsCompleted && await _next)
            {
                Change change = _changes.Current;
                string token = change.Token.ToString();
                page.Add(new KvChange(
                    (KvChangeKind)change.Kind, change.Key.ToArray(), change.Value.ToArray(), change.Version, token));
                bytes += change.Key.Length + change.Value.Length + token.Length;
                _next = _changes.MoveNextAsync().AsTask();
            }
            if (page.Count > 0) Position = Position with { Token = page[^1].Token };
            return [.. page];
        }

        public void Dispose() => _ = CloseAsync();

        private async Task CloseAsync()
        {
            await _closed.CancelAsync();
            // An enumerator cannot be disposed of while it looks for its next item.
            await ((Task)_next).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await _changes.DisposeAsync();
            _closed.Dispose();
        }
    }
}
