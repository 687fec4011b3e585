using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Backups;

/// <summary>
/// Lets the group of the <see cref="ScheduleRecord"/> be silent while the store is idle. The shipper then renews the record only after
/// a write, or once in a period. The other silos watch their own replicas to know when a renewal is due. Calls must not overlap.
/// </summary>
internal sealed class IdleClaim(LogSettings settings, TimeProvider time)
{
    /// <summary>A renewal and the cut after it write too. Their entries have arrived this long after that cut was due.</summary>
    private static readonly TimeSpan OwnWritesTake = TimeSpan.FromSeconds(1.5);

    private long? _unchangedSince, _writeSeenAt;
    private long _renewedAt, _entries;
    private bool _hasSeenWrite, _hasJustRenewed;

    public static long CountEntries(IEnumerable<ILocalReplica> replicas) =>
        replicas.Sum(replica => (long)(replica.LogEnd?.Value ?? 0));

    /// <summary>Makes the store count as busy for a period.</summary>
    public void Wake() => _unchangedSince = null;

    /// <summary>For the shipper. Returns whether the store is idle.</summary>
    public bool NoteCut(ShippedCut shipped)
    {
        if (shipped.Bytes > 0) Wake();
        // The cut after a renewal sees that renewal.
        _hasSeenWrite = !_hasJustRenewed && shipped.Cut.Groups.Any(group => !group.IsQuiet);
        return time.GetElapsedTime(_unchangedSince ??= time.GetTimestamp()) >= settings.IdlePeriod;
    }

    /// <summary>For the shipper, which must renew the record if this returns false.</summary>
    public bool TrySkipRenewal(ScheduleRecord stored, ScheduleRecord next)
    {
        _hasJustRenewed = !stored.IsIdle || !next.IsIdle || next.Log != stored.Log || _hasSeenWrite
            || time.GetElapsedTime(_renewedAt) >= settings.IdlePeriod;
        if (_hasJustRenewed) _renewedAt = time.GetTimestamp();
        return !_hasJustRenewed;
    }

    /// <summary>For the other silos. Returns for how long a renewal has been due.</summary>
    /// <param name="unchanged">For how long the record has been the same.</param>
    public TimeSpan NoteEntries(long entries, TimeSpan unchanged)
    {
        if (unchanged < settings.Every + OwnWritesTake) _writeSeenAt = null;
        else if (entries != _entries) _writeSeenAt ??= time.GetTimestamp();
        _entries = entries;
        TimeSpan late = unchanged - settings.IdlePeriod;
        return _writeSeenAt is { } at && time.GetElapsedTime(at) > late ? time.GetElapsedTime(at) : late;
    }
}
