using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Sends a node's heartbeats and runs its loop while the thread pool is late. There, timers and turns wait behind all
/// calls of an overloaded application, so groups would lose their leaders and every write would time out.
/// </summary>
internal sealed class SpareThread(StoreNode store, NodeLoop loop, TimeSpan heartbeatInterval)
{
    private readonly object _signal = new();
    private bool _hasTasks;

    public Task RunAsync(CancellationToken stopping) => Task.Factory.StartNew(() =>
    {
        while (!stopping.IsCancellationRequested)
        {
            store.SendOverdueHeartbeats();
            if (loop.IsStarved) RunLoop();
            else stopping.WaitHandle.WaitOne(heartbeatInterval / 2);
        }
    }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Runs the loop's tasks as they come, until heartbeats may be overdue again.</summary>
    private void RunLoop()
    {
        long began = Stopwatch.GetTimestamp();
        loop.Queued += Wake;
        while (Stopwatch.GetElapsedTime(began) < heartbeatInterval / 2)
        {
            if (!loop.Visit()) continue;
            lock (_signal)
            {
                if (!_hasTasks) Monitor.Wait(_signal, heartbeatInterval / 2);
                _hasTasks = false;
            }
        }
        loop.Queued -= Wake;
    }

    private void Wake()
    {
        lock (_signal)
        {
            _hasTasks = true;
            Monitor.Pulse(_signal);
        }
    }
}
