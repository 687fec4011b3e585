using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// A row beside a state that lives as long as the state should. A deadline compares the wall clocks of two hosts, while
/// the store counts a time to live as elapsed time. Invariant: a state does not expire while its timer runs.
/// </summary>
/// <remarks>The row is in a column family of its own, where no release looks for states.</remarks>
internal static class ExpiryTimer
{
    public const ColumnFamily Family = ColumnFamily.Lock;

    /// <summary>A deadline is rounded up by at most this much, so a shorter time needs no timer.</summary>
    public static readonly TimeSpan Resolution = TimeSpan.FromMilliseconds(1);

    public static byte[] KeyOf(StateAddress address) => ProviderKeys.Encode($"{address.Path}/timer");

    /// <summary>Starts a timer for a new deadline, or for the time by which a rule has put the old one off.</summary>
    public static void Plan(WritePlan plan, StateAddress address, StateDeadline? old, StateDeadline? deadline)
    {
        bool isSameWrite = old?.Stamp == deadline?.Stamp;
        TimeSpan? life = deadline?.At - (isSameWrite ? old?.At : deadline?.WrittenAt);
        if (life > Resolution) Start(plan, address, deadline!, life.Value);
        else if (old is not null && !isSameWrite) plan.Delete(KeyOf(address), Reason.Deadline, Family);
    }

    public static WritePlan Start(WritePlan plan, StateAddress address, StateDeadline deadline, TimeSpan life) =>
        plan.Put(KeyOf(address), ValueOf(deadline), Reason.Deadline, life, Family);

    /// <remarks>0.7.0 may have left the timer of an earlier write behind, or imported one as permanent.</remarks>
    public static async Task<bool> IsRunningAsync(
        IKeyValueStore store, StateAddress address, StateDeadline deadline, CancellationToken token) =>
        await store.ReadAsync(KeyOf(address), new(Family), token) is { TimeLeft: not null } timer
        && timer.Value.Span.SequenceEqual(ValueOf(deadline));

    private static byte[] ValueOf(StateDeadline deadline) => RowFormat.Write(writer => writer.Write(deadline.Stamp));
}
