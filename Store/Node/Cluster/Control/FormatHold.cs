using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The stored progress of a <see cref="FormatHold"/>.</summary>
/// <param name="Level">The feature level that waits.</param>
/// <param name="Passed">For how long all nodes have supported that level.</param>
/// <param name="WrittenAt">By the clock of the controller that wrote the row.</param>
internal sealed record HoldRow(int Level, TimeSpan Passed, DateTimeOffset WrittenAt);

/// <summary>
/// Delays the newest formats after an upgrade, so that the cluster can go back. It counts the time during which all
/// nodes support them. Not thread-safe.
/// </summary>
/// <remarks>Invariant: only measured time counts. A wrong clock can restart the count, but never shorten it.</remarks>
internal sealed class FormatHold
{
    /// <summary>A node reports a lower level for a moment when another silo starts. That is no rollback.</summary>
    private static readonly TimeSpan RollbackAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan LongestUnwritten = TimeSpan.FromMinutes(10);

    /// <summary>An older program ignores the row. If it is this old, such a program may have run since.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromHours(1);

    private readonly TimeSpan _length;
    private readonly Func<DateTimeOffset> _utcNow;
    private readonly FaultPoints _faults;
    private TimeSpan _passed;
    private TimeSpan _written;
    private TimeSpan? _countedAt;
    private TimeSpan? _olderSince;

    public FormatHold(TimeSpan length, HoldRow? stored, Func<DateTimeOffset> utcNow, FaultPoints faults = default)
    {
        (_length, _utcNow, _faults) = (length, utcNow, faults);
        if (stored?.Level == FeatureLevel.Highest.Number && (utcNow() - stored.WrittenAt).Duration() < StaleAfter)
            _passed = _written = stored.Passed;
    }

    public TimeSpan Left => _passed < _length ? _length - _passed : TimeSpan.Zero;

    /// <summary>Ends the hold of a new cluster, which has no version to go back to.</summary>
    public HoldRow Waive() => Store(_length);

    /// <summary>Counts the time since the last call.</summary>
    /// <param name="areAllNew">Whether every node is up and supports the newest formats.</param>
    /// <param name="hasOlder">Whether some node is up and does not.</param>
    /// <returns>A row to write; null if none is due.</returns>
    public HoldRow? Count(TimeSpan now, bool areAllNew, bool hasOlder)
    {
        if (areAllNew && _countedAt is { } last) _passed += now - last;
        _countedAt = areAllNew ? now : null;
        _olderSince = hasOlder ? _olderSince ?? now : null;
        if (now - _olderSince >= RollbackAfter && _passed > TimeSpan.Zero
            && !_faults.Has(FaultPoint.HoldOutlivesRollback))
            return Store(TimeSpan.Zero);
        TimeSpan unwritten = _passed - _written;
        return Left > TimeSpan.Zero && (unwritten >= LongestUnwritten || unwritten >= _length / 10)
            ? Store(_passed)
            : null;
    }

    private HoldRow Store(TimeSpan passed) => new(FeatureLevel.Highest.Number, _passed = _written = passed, _utcNow());
}
