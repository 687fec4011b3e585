namespace Orleans.Raft.KeyValue;

/// <summary>
/// The pace of a lane whose calls do not fit into one batch. It lasts until the lane has caught up. Medians keep a
/// single pause, such as an election, from passing for an overload. Guarded by the lane's lock.
/// </summary>
/// <remarks>Without it, a simulated store that is offered ten times its capacity serves only half of that.</remarks>
internal sealed class Backlog(KvClientOptions options, TimeSpan began)
{
    private const int Samples = 7;
    private const int LeastBatchBytes = 64 << 10, GrowthBytes = 2 << 10;

    /// <summary>A full leader answers a batch that it has admitted well within this time.</summary>
    private static readonly TimeSpan FullQueueTime = TimeSpan.FromSeconds(1);

    private readonly Queue<(TimeSpan Time, int Calls)> _batches = new();
    private TimeSpan _answeredAt = began;
    private TimeSpan _perCall;
    private bool _isOverload, _isLeaderFull;

    /// <summary>A call with less time left is not sent, because its answer would come too late.</summary>
    public TimeSpan LeastTimeLeft { get; private set; }

    /// <summary>Shrinks while attempts fail, because a repeated batch costs the group its bytes again.</summary>
    public int BatchBytes { get; private set; } = options.MaxBatchBytes;

    /// <summary>A leader's full queue is no passing pause, so the first batch already tells the pace.</summary>
    public void NoteFull()
    {
        if (_isLeaderFull) return;
        _isLeaderFull = true;
        LeastTimeLeft = TimeSpan.FromTicks(Math.Min(FullQueueTime.Ticks, options.BoundedTimeout.Ticks / 4));
    }

    public void NoteFailure() => BatchBytes = Math.Max(BatchBytes / 2, Math.Min(BatchBytes, LeastBatchBytes));

    public void NoteAnswered(int calls, TimeSpan now)
    {
        BatchBytes += Math.Min(GrowthBytes, options.MaxBatchBytes - BatchBytes);
        _batches.Enqueue((now - _answeredAt, calls));
        _answeredAt = now;
        if (_batches.Count > Samples) _batches.Dequeue();
        if (_batches.Count < Samples && !_isLeaderFull) return;
        _perCall = _batches.Select(batch => batch.Time / batch.Calls).Order().ElementAt(_batches.Count / 2);
        TimeSpan usual = _batches.Select(batch => batch.Time).Order().ElementAt(_batches.Count / 2);
        LeastTimeLeft = TimeSpan.FromTicks(Math.Min(3 * usual.Ticks, options.BoundedTimeout.Ticks / 4));
    }

    /// <summary>
    /// Whether a new call would not be served in time. A burst often ends sooner than its first batches suggest, so
    /// none is refused until a call has waited for half of its time.
    /// </summary>
    public bool IsTooLong(int queued, TimeSpan leftForOldest)
    {
        _isOverload |= leftForOldest < options.BoundedTimeout / 2;
        return _isOverload && _perCall * queued > options.BoundedTimeout * 0.75;
    }
}
