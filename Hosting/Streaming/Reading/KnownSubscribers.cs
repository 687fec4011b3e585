using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Keeps a provider's <see cref="SubscriberClass"/>es, and finds those that no running silo has. As a job, it stores
/// a class again that an operator has given up although the silos have it. Thread-safe.
/// </summary>
internal sealed class KnownSubscribers(Publisher publisher, AbsentSubscribers silos)
    : Job($"subscribers-{publisher.Provider}", TimeSpan.FromSeconds(5))
{
    /// <summary>An operator may give an absent class up, so an answer that has one is kept only so long.</summary>
    private static readonly TimeSpan AbsenceLife = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private (IReadOnlySet<SubscriberClass> Present, long At, Task<SubscriberClass[]> Absent)? _latest;

    // The last search that has found no absent class. Its answer holds while the silos stay the same.
    private Task<SubscriberClass[]>? _empty;

    public override Task RunAsync(CancellationToken token) => MergeAsync(silos.Present, Consistency.Stale, token);

    /// <summary>Ends when the present subscriptions are stored.</summary>
    public async Task<SubscriberClass[]> FindAbsentAsync(IReadOnlySet<SubscriberClass> present)
    {
        Task<SubscriberClass[]> search = SearchAsync(present);
        SubscriberClass[] absent = await search;
        if (absent is []) _empty = search;
        return absent;
    }

    private Task<SubscriberClass[]> SearchAsync(IReadOnlySet<SubscriberClass> present)
    {
        ProviderRuntime runtime = publisher.Runtime;
        lock (_lock)
        {
            if (_latest is var (known, at, absent) && known == present && IsCurrent(absent, at)) return absent;
            _latest = (present, runtime.Time.GetTimestamp(),
                runtime.Start(() => MergeAsync(present, Consistency.Linearizable, CancellationToken.None)));
            return _latest.Value.Absent;
        }

        bool IsCurrent(Task<SubscriberClass[]> absent, long at) => !absent.IsCompleted || absent == _empty
            || (absent.IsCompletedSuccessfully && runtime.Time.GetElapsedTime(at) < AbsenceLife);
    }

    private Task<SubscriberClass[]> MergeAsync(
        IReadOnlySet<SubscriberClass> present, Consistency consistency, CancellationToken token) =>
        SubscriberClass.MergeAsync(new(publisher.Store, publisher.Runtime),
            new StreamKeys(publisher.Service, publisher.Provider), present, consistency, token);
}
