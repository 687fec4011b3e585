namespace Orleans.Raft.Backups;

/// <summary>
/// The age of a date that any silo may have written. This silo sees when the date changes, and measures from there with
/// its own timer. So the two silos' clocks need not agree. Thread-safe.
/// </summary>
internal sealed class ObservedAge(TimeProvider time)
{
    private readonly Lock _lock = new();
    private DateTimeOffset? _date;
    private long? _lastLook;
    private long _changedAt = time.GetTimestamp();
    private TimeSpan _ageAtChange;

    /// <summary>Counts from this object's creation until there is a date.</summary>
    public TimeSpan Age
    {
        get
        {
            lock (_lock) return _ageAtChange + time.GetElapsedTime(_changedAt);
        }
    }

    /// <summary>Whether the first date that was seen is still there, and was then over a minute in the future.
    /// </summary>
    public bool IsUnknown { get; private set; }

    /// <param name="delay">How long after the date it was written.</param>
    public void Note(DateTimeOffset? date, TimeSpan delay)
    {
        lock (_lock)
        {
            long look = time.GetTimestamp();
            if (date is { } changed && changed != _date)
            {
                TimeSpan age = time.GetUtcNow() - changed;
                TimeSpan most = _lastLook is { } last ? time.GetElapsedTime(last) + delay : TimeSpan.MaxValue;
                IsUnknown = _lastLook is null && -age > TimeSpan.FromMinutes(1);
                (_date, _changedAt, _ageAtChange) = (changed, look, age >= TimeSpan.Zero && age <= most ? age : delay);
            }
            _lastLook = look;
        }
    }
}
