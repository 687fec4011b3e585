namespace Orleans.Raft.KeyValue;

/// <summary>
/// The memory that a node's changed rows may take beyond the limit of its logs. When the application needs that memory,
/// checkpoints begin at once. But they are large, so the level at which writes wait for them falls only gradually.
/// One caller at a time may update it, and any thread may read it.
/// </summary>
internal sealed class ChangeAllowance
{
    private FadingPeak _peak;
    private long _bytes, _graceBytes;

    /// <summary>See <see cref="EngineBudget.ChangedRowBytes"/>.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>By how much the logs and changes may exceed their limits, because these were higher lately.</summary>
    public long GraceBytes => Volatile.Read(ref _graceBytes);

    /// <param name="heldBytes">What the logs and changes take now. They may double while they are saved.</param>
    public void Update(TimeSpan now, long bytes, long logLimitBytes, long heldBytes)
    {
        Volatile.Write(ref _bytes, bytes);
        long allowed = logLimitBytes + bytes, former = _peak.RemainingBytesAt(now);
        long wanted = Math.Min(allowed, 2 * heldBytes);
        if (bytes > 0 && wanted >= former) _peak = new(wanted, now);
        Volatile.Write(ref _graceBytes, Math.Max(0, former - allowed));
    }
}
