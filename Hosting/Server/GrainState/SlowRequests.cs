namespace Orleans.Raft.Server;

/// <summary>Keeps the slowest read or write of a state for each few seconds of the last minutes. Thread-safe.</summary>
internal sealed class SlowRequests(TimeProvider time)
{
    /// <summary>A faster request costs only a comparison.</summary>
    public static readonly TimeSpan Least = TimeSpan.FromMilliseconds(5);

    private const int SlotSeconds = 5;
    private const int Slots = 60;

    private readonly Entry?[] _slots = new Entry?[Slots];
    private readonly long _origin = time.GetTimestamp();

    public long Start() => time.GetTimestamp();

    /// <summary>Allocates only for a request that is the slowest of its slot so far, and takes no lock.</summary>
    /// <param name="start">What <see cref="Start"/> has returned.</param>
    public void End(long start, string operation, StateStore store, in StateRecord state)
    {
        long end = time.GetTimestamp();
        TimeSpan duration = time.GetElapsedTime(start, end);
        if (duration < Least) return;
        long slot = SlotAt(end);
        ref Entry? place = ref _slots[slot % Slots];
        for (Entry? kept = Volatile.Read(ref place); IsBeaten(kept);)
        {
            var entry = new Entry(slot, time.GetUtcNow(), duration, operation, store, state);
            Entry? found = Interlocked.CompareExchange(ref place, entry, kept);
            if (ReferenceEquals(found, kept)) return;
            kept = found;
        }

        bool IsBeaten(Entry? kept) => kept is null || kept.Slot < slot || (kept.Slot == slot && kept.Duration < duration);
    }

    public (DateTimeOffset Time, TimeSpan Duration, string Operation, byte[] RowKey)[] List()
    {
        long oldest = SlotAt(time.GetTimestamp()) - Slots + 1;
        return [.. _slots.OfType<Entry>().Where(kept => kept.Slot >= oldest)
            .Select(kept => (kept.Time, kept.Duration, kept.Operation, kept.Store.AddressOf(kept.State).RowKey))];
    }

    private long SlotAt(long timestamp) => (long)time.GetElapsedTime(_origin, timestamp).TotalSeconds / SlotSeconds;

    private sealed record Entry(
        long Slot, DateTimeOffset Time, TimeSpan Duration, string Operation, StateStore Store, StateRecord State);
}
