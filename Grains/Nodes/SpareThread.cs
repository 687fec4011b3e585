using System.Diagnostics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Sends a node's heartbeats and runs its loop while the thread pool is late. In the pool, timers and turns wait behind
/// all calls of an overloaded application, so groups would lose their leaders and writes would time out.
/// </summary>
/// <remarks>Orleans' messages still need the pool, and so does a direct link whose socket is full.</remarks>
internal sealed class SpareThread(StoreNode store, NodeLoop loop, TimeSpan heartbeatInterval)
{
    private readonly TimeSpan _period = TimeSpan.FromMilliseconds(Math.Max(1, heartbeatInterval.TotalMilliseconds / 2));
    private readonly object _signal = new();
    private bool _hasTasks;

    public Task RunAsync(CancellationToken stopping) => Task.Factory.StartNew(() =>
    {
        while (!stopping.IsCancellationRequested)
        {
            store.SendOverdueHeartbeats();
            if (loop.IsStarved) RunLoop();
            else stopping.WaitHandle.WaitOne(_period);
        }
    }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Runs the loop's tasks as they come, until heartbeats may be overdue again.</summary>
    private void RunLoop()
    {
        long began = Stopwatch.GetTimestamp();
        loop.Queued += Wake;
        while (_period - Stopwatch.GetElapsedTime(began) is { Ticks: > 0 } left)
        {
            if (!loop.Visit()) continue;
            lock (_signal)
            {
                if (!_hasTasks) Monitor.Wait(_signal, (int)Math.Ceiling(left.TotalMilliseconds));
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
