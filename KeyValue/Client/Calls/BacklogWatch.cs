using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Follows the calls of one client that wait behind others, and tells the leaders of long waits. Thread-safe.</summary>
internal sealed class BacklogWatch(KvClient client)
{
    // In ticks of the client's clock.
    private long _servedAt, _tellAt;

    /// <summary>When a group last answered a batch while further calls waited for it; zero for never.</summary>
    public TimeSpan ServedAt => new(Volatile.Read(ref _servedAt));

    /// <summary>How long calls now wait before they get to the client; null if nothing holds them back.</summary>
    public Func<TimeSpan>? WaitInFront { get; set; }

    /// <param name="deadline">Of the oldest call that was answered.</param>
    /// <returns>How long that call has waited.</returns>
    public TimeSpan NoteServed(TimeSpan deadline)
    {
        Volatile.Write(ref _servedAt, client.Now.Ticks);
        TimeSpan waited = client.Now - (deadline - client.Options.BoundedTimeout);
        client.Options.BacklogServed?.Invoke(waited);
        return waited;
    }

    /// <summary>Tells the leader of a group that has just answered a batch, if calls wait long for their turn.</summary>
    public void TellOfLongWait(GroupId group, TimeSpan waitedInLane)
    {
        if (waitedInLane + (WaitInFront?.Invoke() ?? default) < NodeStrain.LongWait || client.Now.Ticks < Volatile.Read(ref _tellAt)) return;
        Volatile.Write(ref _tellAt, (client.Now + BacklogNotice.Period).Ticks);
        _ = client.Connection.ExecuteAsync(group, BacklogNotice.Request);
    }
}
