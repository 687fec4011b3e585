using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Grains;

/// <summary>
/// Sends a node's heartbeats and runs its loop while the thread pool is late. In the pool, timers and turns wait behind
/// all calls of an overloaded application, so groups would lose their leaders and writes would time out.
/// </summary>
/// <remarks>Orleans' messages still need the pool.</remarks>
/// <param name="serving">Completes once all groups of the node have had a leader.</param>
internal sealed class SpareThread(StoreNode store, NodeLoop loop, Task serving, TimeSpan heartbeatInterval)
{
    /// <summary>If groups still lack leaders after this time, an outage is the likely cause, and the others need help.</summary>
    private static readonly TimeSpan LongestStart = TimeSpan.FromMinutes(3);

    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private readonly TimeSpan _period = TimeSpan.FromMilliseconds(Math.Max(1, heartbeatInterval.TotalMilliseconds / 2));
    private readonly object _signal = new();
    private bool _hasTasks;

    /// <summary>In a start with thousands of groups, the store itself fills the pool. More heartbeats and turns would
    /// prolong that start.</summary>
    private bool IsElectingAtStart =>
        !serving.IsCompleted && Stopwatch.GetElapsedTime(_startedAt) < LongestStart && store.HasWaitingElections;

    public Task RunAsync(CancellationToken stopping) => Task.Factory.StartNew(() =>
    {
        while (!stopping.IsCancellationRequested)
        {
            bool helps = !IsElectingAtStart;
            if (helps) store.SendOverdueHeartbeats();
            if (helps && loop.IsStarved) RunLoop();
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
