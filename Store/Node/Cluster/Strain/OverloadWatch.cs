using System.Numerics;

namespace Orleans.Raft.Node;

/// <summary>What keeps an overloaded node from serving more.</summary>
internal enum Bottleneck
{
    Processor,
    Disk,

    /// <summary>The network or other nodes, because this node waits for neither its processor nor its disk.</summary>
    Replication,
}

/// <summary>Tells whether calls have been waiting for a node's capacity, and for which resource. Thread-safe.</summary>
internal sealed class OverloadWatch
{
    private const int Seconds = 5, OverloadedSeconds = 3;

    /// <summary>A resource is the limit if the node has waited for it during this share of the time.</summary>
    private const double LeastShare = 0.25;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>A tick or a flush that takes this long counts as a wait.</summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();

    // A bit for each of the last seconds in which calls have waited; the lowest is the present one.
    private uint _waits;
    private TimeSpan _secondBegan, _tickedAt;

    // How long the node has waited for each. Earlier seconds count less.
    private (TimeSpan Processor, TimeSpan Disk, TimeSpan All) _waited;

    /// <summary>Null unless calls have waited in most of the last seconds.</summary>
    public Bottleneck? Overload
    {
        get
        {
            lock (_lock)
            {
                // A flush also looks slow while its thread gets no processor.
                return BitOperations.PopCount(_waits) < OverloadedSeconds ? null
                    : _waited.Disk > LeastShare * _waited.All && _waited.Disk > _waited.Processor ? Bottleneck.Disk
                    : _waited.Processor > LeastShare * _waited.All ? Bottleneck.Processor
                    : Bottleneck.Replication;
            }
        }
    }

    public void NoteWaitingCalls()
    {
        lock (_lock) _waits |= 1;
    }

    /// <param name="delay">How long the node has waited for this tick.</param>
    /// <param name="flushing">How long the present flush has taken.</param>
    /// <param name="hasNoIdleCore">Whether this process uses all cores that it may.</param>
    public void Tick(TimeSpan now, TimeSpan delay, TimeSpan flushing, bool hasNoIdleCore)
    {
        lock (_lock)
        {
            TimeSpan step = now - _tickedAt;
            _tickedAt = now;
            _waited.All += step;
            if (delay >= LongWait || hasNoIdleCore) _waited.Processor += step;
            if (delay < LongWait && flushing >= LongWait) _waited.Disk += step;
            if (now - _secondBegan < Second) return;
            (_secondBegan, _waits) = (now, (_waits << 1) & ((1 << Seconds) - 1));
            _waited = (0.75 * _waited.Processor, 0.75 * _waited.Disk, 0.75 * _waited.All);
        }
    }
}
