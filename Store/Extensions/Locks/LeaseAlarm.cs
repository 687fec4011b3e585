using System.Diagnostics;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Calls an action when a lease ends. The timers of .NET run on the thread pool, so they are late when the application
/// keeps the pool busy. All alarms of a process therefore share one thread that does nothing else.
/// </summary>
/// <param name="ring">Must not block or throw.</param>
#pragma warning disable RS0030 // The alarm must ring even if no scheduler has a free thread.
internal sealed class LeaseAlarm(Action ring)
{
    // Also the monitor that guards the static fields and the place of every alarm.
    private static readonly SortedDictionary<(TimeSpan Due, long Number), Action> s_alarms = [];
    private static long s_lastNumber;
    private static Thread? s_thread;

    private (TimeSpan Due, long Number) _place;

    private static TimeSpan Now => Stopwatch.GetElapsedTime(0);

    /// <summary>Sets the alarm, or moves it if it is set.</summary>
    public void Set(TimeSpan delay)
    {
        lock (s_alarms)
        {
            s_alarms.Remove(_place);
            _place = (Now + delay, ++s_lastNumber);
            s_alarms.Add(_place, ring);
            if (s_thread is null)
            {
                s_thread = new Thread(Watch) { IsBackground = true, Name = "Orleans.Raft lease alarm" };
                s_thread.UnsafeStart();
            }
            Monitor.Pulse(s_alarms);
        }
    }

    public void Clear()
    {
        lock (s_alarms) s_alarms.Remove(_place);
    }

    private static void Watch()
    {
        while (true) RingNext();
    }

    private static void RingNext()
    {
        Action due;
        lock (s_alarms)
        {
            if (s_alarms.Count == 0)
            {
                Monitor.Wait(s_alarms);
                return;
            }
            (TimeSpan Due, long Number) first = s_alarms.Keys.First();
            if (first.Due - Now is { Ticks: > 0 } left)
            {
                Monitor.Wait(s_alarms, (int)Math.Ceiling(left.TotalMilliseconds));
                return;
            }
            due = s_alarms[first];
            s_alarms.Remove(first);
        }
        due();
    }
}
#pragma warning restore RS0030
