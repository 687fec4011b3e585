namespace Orleans.Raft.KeyValue;

/// <summary>How far some long work has come.</summary>
/// <param name="What">
/// <c>repair</c> (all copying of replicas), <c>copy-g4</c> (one replica that arrives), <c>restore-check</c>, <c>restore</c> or <c>backup</c>.
/// </param>
/// <param name="Share">The part that is done, from 0 to 1.</param>
/// <param name="Left">The time that the rest takes at the rate so far; null while that is unknown.</param>
public sealed record WorkProgress(string What, double Share, TimeSpan? Left);

/// <summary>Follows the progress of long work, by its name. Thread-safe.</summary>
internal sealed class WorkMeters
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, (TimeSpan BeganAt, long DoneThen, WorkProgress Progress)> _all = [];

    /// <summary>Null if there is no such work.</summary>
    public WorkProgress[]? All
    {
        get
        {
            lock (_lock) return _all.Count == 0 ? null : [.. _all.Values.Select(work => work.Progress)];
        }
    }

    /// <param name="done">In any unit. What is done at the first call does not count towards the rate.</param>
    public WorkProgress Note(string what, long done, long total, TimeSpan now)
    {
        lock (_lock)
        {
            (TimeSpan beganAt, long doneThen) = _all.TryGetValue(what, out var known) && known.DoneThen <= done
                ? (known.BeganAt, known.DoneThen)
                : (now, done);
            double seconds = (now - beganAt).TotalSeconds * Math.Max(0, total - done) / Math.Max(1, done - doneThen);
            var progress = new WorkProgress(what, Math.Min(1, (double)done / Math.Max(1, total)),
                done == doneThen ? null : TimeSpan.FromSeconds(Math.Ceiling(Math.Min(seconds, int.MaxValue))));
            _all[what] = (beganAt, doneThen, progress);
            return progress;
        }
    }

    public void End(string what)
    {
        lock (_lock) _all.Remove(what);
    }
}
