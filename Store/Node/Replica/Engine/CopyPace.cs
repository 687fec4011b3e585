using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Slows a node's copies of whole groups, for splits and snapshots, while they delay its callers. The rate falls after
/// each period with an unusually slow call, and rises after the others. Without callers there is no limit. Thread-safe.
/// </summary>
/// <remarks>
/// The callers can never starve a copy. The rate has a floor, and a copy that is behind its schedule ignores the rate.
/// The schedule ends after <see cref="MaxCopyTime"/>, or sooner if much is written, because a log cannot be truncated
/// while its group is copied.
/// </remarks>
/// <param name="now">The node's time.</param>
/// <param name="roomBytes">How much may be written on the node during a copy.</param>
internal sealed class CopyPace(TimeProvider time, Func<TimeSpan> now, Func<long> roomBytes, FaultPoints faults)
{
    public const double MinBytesPerSecond = 4 << 20;

    /// <summary>This is far below the default time after which the controller gives up a new replica.</summary>
    public static readonly TimeSpan MaxCopyTime = TimeSpan.FromMinutes(2);

    /// <summary>The rate is steady when about a quarter of the periods have a slow call.</summary>
    private const double Decrease = 0.7, Increase = 1.15;

    /// <summary>The store's own jobs and a split write fewer entries than this in a period.</summary>
    private const int MinCalls = 10;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(250);

    /// <summary>Callers and copies count as present for this long after their last work.</summary>
    private static readonly TimeSpan Presence = TimeSpan.FromSeconds(2);

    /// <summary>A replica asks only at its ticks, so a copy may run this far ahead of the rate.</summary>
    private static readonly TimeSpan Burst = TimeSpan.FromMilliseconds(50);

    /// <summary>Longer than a leader needs to send a snapshot again.</summary>
    private static readonly TimeSpan HurryTime = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly UsualLatency _usual = new();
    private (TimeSpan Start, int Calls, TimeSpan Slowest, long CopiedBytes) _period;
    private double _bytesPerSecond = MinBytesPerSecond;
    private TimeSpan _callersUntil;
    private TimeSpan _copiesUntil;
    private TimeSpan _hurriesUntil;

    // When the bytes that were copied so far would have finished at the rate.
    private TimeSpan _spentUntil;
    private long _writtenBytes;

    /// <summary>Reports how long a request took, or this node's part of a write.</summary>
    public void NoteLatency(TimeSpan latency, TimeSpan at)
    {
        lock (_lock)
        {
            Advance(at);
            if (++_period.Calls >= MinCalls) _callersUntil = at + Presence;
            if (latency > _period.Slowest) _period.Slowest = latency;
        }
    }

    /// <summary>Reports about how much memory an applied entry takes until the next checkpoint.</summary>
    public void NoteWritten(long bytes) => Interlocked.Add(ref _writtenBytes, bytes);

    /// <summary>Lifts the limit for a while, because a replica cannot catch up until a split is copied.</summary>
    public void Hurry()
    {
        TimeSpan at = now();
        lock (_lock) _hurriesUntil = at + HurryTime;
    }

    public CopyStart Begin() => new(now(), Interlocked.Read(ref _writtenBytes));

    /// <summary>Whether a copy may continue now. If it does, <see cref="NoteCopied"/> must follow.</summary>
    /// <param name="doneShare">How far the copy has come, from 0 to 1.</param>
    public bool Allows(CopyStart copy, double doneShare)
    {
        TimeSpan at = now();
        bool isBehind = at - copy.At > doneShare * MaxCopyTime
            || Interlocked.Read(ref _writtenBytes) - copy.WrittenBytes >= doneShare * roomBytes();
        if (isBehind && !faults.Has(FaultPoint.CopyStarvedByCallers)) return true;
        lock (_lock)
        {
            Advance(at);
            return at >= _callersUntil || at < _hurriesUntil || _spentUntil <= at + Burst;
        }
    }

    public void NoteCopied(long bytes)
    {
        TimeSpan at = now();
        lock (_lock)
        {
            Advance(at);
            _period.CopiedBytes += bytes;
            _copiesUntil = at + Presence;
            // Copies that ignore the rate must not leave a debt that holds the others up for long.
            if (at < _callersUntil && _spentUntil < at + Presence)
                _spentUntil = (_spentUntil > at ? _spentUntil : at) + TimeSpan.FromSeconds(bytes / _bytesPerSecond);
        }
    }

    /// <summary>Waits until a copy may continue, for a copy that no tick drives.</summary>
    /// <param name="lease">The wait throws when this lease ends.</param>
    public async Task WaitAsync(CopyStart copy, double doneShare, SpaceLease lease)
    {
        while (!Allows(copy, doneShare))
        {
            lease.Require();
            await Task.Delay(Burst / 2, time);
        }
    }

    private void Advance(TimeSpan at)
    {
        if (at - _period.Start < Period) return;
        bool isCopying = _period.Start < _copiesUntil;
        // A delay that the lowest rate does not cure has another cause, and becomes the usual latency.
        if (_period.Calls >= MinCalls && (!isCopying || _bytesPerSecond <= MinBytesPerSecond))
            _usual.Add(_period.Slowest);
        // The rate stays near what was reached, so that its next decrease has an effect.
        double reached = _period.CopiedBytes / (at - _period.Start).TotalSeconds;
        double next = !isCopying ? MinBytesPerSecond
            : _usual.IsExceededBy(_period.Slowest) ? Decrease * _bytesPerSecond
            : _period.Start >= _callersUntil ? reached
            : _period.Calls > 0 && reached > _bytesPerSecond / 2 ? Increase * _bytesPerSecond
            : _bytesPerSecond;
        _bytesPerSecond = Math.Max(MinBytesPerSecond, next);
        _period = (at, 0, default, 0);
    }
}

/// <summary>When a copy began, and how much had been written on its node until then.</summary>
internal readonly record struct CopyStart(TimeSpan At, long WrittenBytes);
