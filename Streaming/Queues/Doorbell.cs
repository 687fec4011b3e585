using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>Watches a range, and says when it may have new rows.</summary>
internal sealed class Doorbell(QueueContext queue, KeyRange range) : IDisposable
{
    private CancellationTokenSource? _watching;
    private bool _hasRung;

    public void Ring()
    {
        _hasRung = true;
        queue.Work.Set();
    }

    /// <summary>Whether the bell has rung since the last call.</summary>
    public bool Answer() => Interlocked.Exchange(ref _hasRung, false);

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

    private async Task WatchAsync(CancellationToken token)
    {
        while (true)
        {
            try
            {
                await foreach (Change change in queue.Store.WatchAsync(range, null, token))
                    if (change.Kind != ChangeKind.Delete) Ring();
            }
            catch (KeyValueException failure)
            {
                StreamLog.Paused(queue.Logger, queue.Name, failure.Message, null);
            }
            await queue.Runtime.DelayAsync(TimeSpan.FromSeconds(1), token);
        }
    }
}
