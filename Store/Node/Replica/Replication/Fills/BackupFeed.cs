using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads a backup for the fills of one node, a range at a time. A backup can be read only from its start. So the feed
/// keeps its place between ranges, and serves the lowest first: a restore then reads the backup once. Thread-safe.
/// </summary>
/// <param name="open">
/// Reads the rows that a restore copies from the backup with a given name. A page is valid until the next one is read.
/// </param>
internal sealed class BackupFeed(Func<string, IAsyncEnumerable<ArraySegment<BackupRow>>> open)
{
    /// <summary>
    /// The backup is closed if no further range is asked for within this time, plus twice as long as it has been open. The
    /// restore may wait that long for a restarted node, which reads the backup from its start.
    /// </summary>
    private static readonly TimeSpan KeptOpen = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly List<(ReadOnlyMemory<byte> Start, TaskCompletionSource Turn)> _waiting = [];
    private bool _isBusy;
    private long _turns;

    // Only the caller whose turn it is uses this.
    private Place? _place;

    /// <param name="take">Gets the rows of the fill's range, in order.</param>
    /// <param name="requireWanted">Throws if the rows are no longer needed when their turn comes. The feed then keeps its place.</param>
    public async Task ReadAsync(RowFill fill, Func<ArraySegment<BackupRow>, Task> take, Action requireWanted, TimeProvider time)
    {
        await WaitForTurnAsync(fill.Range.Start);
        bool keepsPlace = _place is not null;
        try
        {
            requireWanted();
            keepsPlace = false;
            if (_place is { } kept && (kept.Backup != fill.Backup || kept.Passed.Span.SequenceCompareTo(fill.Range.Start.Span) > 0))
                await CloseAsync();
            _place ??= new Place(fill.Backup, open(fill.Backup).GetAsyncEnumerator(), time.GetTimestamp());
            keepsPlace = await _place.ReadAsync(fill.Range, take);
        }
        finally
        {
            if (keepsPlace)
                _ = CloseIfUnusedAsync(Volatile.Read(ref _turns), KeptOpen + (2 * time.GetElapsedTime(_place!.OpenedAt)), time);
            await EndTurnAsync(closes: !keepsPlace);
        }
    }

    private Task WaitForTurnAsync(ReadOnlyMemory<byte> start)
    {
        lock (_lock)
        {
            _turns++;
            if (!_isBusy)
            {
                _isBusy = true;
                return Task.CompletedTask;
            }
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Insert(_waiting.Count(waiter => waiter.Start.Span.SequenceCompareTo(start.Span) <= 0), (start, turn));
            return turn.Task;
        }
    }

    private async Task EndTurnAsync(bool closes)
    {
        try
        {
            if (closes) await CloseAsync();
        }
        finally
        {
            lock (_lock)
            {
                _isBusy = _waiting.Count > 0;
                if (_isBusy) _waiting[0].Turn.SetResult();
                if (_isBusy) _waiting.RemoveAt(0);
            }
        }
    }

    private async Task CloseIfUnusedAsync(long turn, TimeSpan wait, TimeProvider time)
    {
        await Task.Delay(wait, time);
        lock (_lock)
        {
            if (_isBusy || _turns != turn) return;
            _isBusy = true;
        }
        await EndTurnAsync(closes: true);
    }

    private ValueTask CloseAsync() => Interlocked.Exchange(ref _place, null)?.Pages.DisposeAsync() ?? default;

    private sealed record Place(string Backup, IAsyncEnumerator<ArraySegment<BackupRow>> Pages, long OpenedAt)
    {
        private ArraySegment<BackupRow> _unread = ArraySegment<BackupRow>.Empty;

        /// <summary>No key from this one on has been read.</summary>
        public ReadOnlyMemory<byte> Passed { get; private set; }

        /// <returns>Whether further rows follow the range.</returns>
        public async Task<bool> ReadAsync(KeyRange range, Func<ArraySegment<BackupRow>, Task> take)
        {
            Passed = range.End;
            while (true)
            {
                int start = CountBelow(range.Start.Span), end = range.End.IsEmpty ? _unread.Count : CountBelow(range.End.Span);
                if (start < end) await take(_unread[start..end]);
                _unread = _unread[end..];
                if (_unread.Count > 0) return true;
                if (!await Pages.MoveNextAsync()) return false;
                _unread = Pages.Current;
            }
        }

        private int CountBelow(ReadOnlySpan<byte> key)
        {
            int low = 0, high = _unread.Count;
            while (low < high)
            {
                int middle = (low + high) / 2;
                if (_unread[middle].Key.Span.SequenceCompareTo(key) < 0) low = middle + 1;
                else high = middle;
            }
            return low;
        }
    }
}
