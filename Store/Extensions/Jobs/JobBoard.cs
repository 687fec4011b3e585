using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Remembers how this host's jobs have fared. Thread-safe.</summary>
internal sealed class JobBoard(ProviderRuntime runtime)
{
    /// <summary>An outage of the store, or a deployment, should have passed by then.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);

    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, Entry> _jobs = new(StringComparer.Ordinal);

    /// <summary>Names the jobs that are failing, each with its error; null if none is.</summary>
    public string? Problem => List("").Where(job => job.IsFailing).Select(job => $"{job.Name}: {job.LastError}")
        .ToArray() is [_, ..] failing ? string.Join(' ', failing) : null;

    public JobStatus[] List(string silo)
    {
        lock (_lock)
        {
            return [.. _jobs.Select(job => new JobStatus(job.Key, silo, job.Value.SucceededAt, job.Value.Error,
                job.Value.FailedAt, job.Value.FailingFrom <= runtime.Now))];
        }
    }

    public void Add(Job job) => Change(job, entry => entry);

    public void NoteSuccess(Job job) => Change(job, entry => entry with { SucceededAt = runtime.Now, FailingFrom = null });

    /// <param name="passes">Whether the cause is likely to pass by itself.</param>
    public void NoteFailure(Job job, string error, bool passes) => Change(job, entry => entry with
    {
        Error = FailureText.WithoutStackTrace(error),
        FailedAt = runtime.Now,
        FailingFrom = passes ? entry.FailingFrom ?? runtime.Now + LongestWait : runtime.Now,
    });

    private void Change(Job job, Func<Entry, Entry> change)
    {
        lock (_lock) _jobs[job.Name] = change(_jobs.GetValueOrDefault(job.Name));
    }

    private readonly record struct Entry(
        DateTimeOffset? SucceededAt, string? Error, DateTimeOffset? FailedAt, DateTimeOffset? FailingFrom);
}
