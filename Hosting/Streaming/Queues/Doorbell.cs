using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Watches a range, and says when it may have new rows. It keeps a few rows that were appended to the queue instead, so
/// that a quiet queue needs no read.
/// </summary>
internal sealed class Doorbell(QueueContext queue, KeyRange range) : IDisposable
{
    private const int MostCarriedRows = 4;

    // Invariant: a complete read since the last ring, and these rows, leave no gap.
    private List<QueueItem> _carried = [];
    private CancellationTokenSource? _watching;
    private bool _hasRung;

    public void Ring()
    {
        _hasRung = true;
        _carried.Clear();
        queue.Work.Set();
    }

    /// <summary>Whether the bell has rung since the last call.</summary>
    public bool Answer() => Interlocked.Exchange(ref _hasRung, false);

    /// <summary>The rows that were appended since the bell was last answered. Some may have been read already.</summary>
    public List<QueueItem> TakeCarried() => _carried.Count == 0 ? [] : Interlocked.Exchange(ref _carried, []);

    /// <summary>Starts to watch, unless it does already. It rings when the watch has begun.</summary>
    public void Listen()
    {
        if (_watching is not null) return;
        _watching = CancellationTokenSource.CreateLinkedTokenSource(queue.Stopping);
        WatchAsync(_watching.Token).Ignore();
    }

    public void Dispose() => StopListening();

    public void StopListening()
    {
        _watching?.Cancel();
        _watching?.Dispose();
        _watching = null;
    }

    private void Note(Change change)
    {
        if (_hasRung || _carried.Count == MostCarriedRows || queue.Events.AppendedBy(change) is not { } row)
        {
            Ring();
            return;
        }
        _carried.Add(row);
        queue.Work.Set();
    }

    private async Task WatchAsync(CancellationToken token)
    {
        while (true)
        {
            try
            {
                await foreach (Change change in queue.Store.WatchAsync(range, null, token))
                    if (change.Kind != ChangeKind.Delete) Note(change);
            }
            catch (KeyValueException failure)
            {
                StreamLog.Paused(queue.Logger, queue.Name, failure.Message, null);
            }
            await queue.Runtime.DelayAsync(TimeSpan.FromSeconds(1), token);
        }
    }
}
