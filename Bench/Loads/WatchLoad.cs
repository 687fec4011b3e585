using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Bench;

/// <summary>Measures how soon a watcher gets a change, and what watchers cost writers.</summary>
internal static class WatchLoad
{
    /// <summary>Writes one key again and again. Returns the milliseconds from each acknowledgement until the watcher
    /// receives the change; about 0 if the change arrived before the acknowledgement.</summary>
    public static async Task<Samples> MeasureDelayAsync(
        IKeyValueStore store, LoadPlan plan, CancellationToken cancellation)
    {
        byte[] key = LoadKeys.Key(0), value = plan.CreateValue();
        await using IAsyncEnumerator<Change> changes = await StartAsync(store, key, cancellation);
        var delays = new Samples();
        long began = Stopwatch.GetTimestamp();
        while (delays.IsEmpty || Stopwatch.GetElapsedTime(began) < plan.WarmUp + plan.Duration)
        {
            Task<bool> changed = changes.MoveNextAsync().AsTask();
            await store.PutAsync(key, value, cancellationToken: CancellationToken.None);
            long acknowledged = Stopwatch.GetTimestamp();
            await changed;
            if (Stopwatch.GetElapsedTime(began) >= plan.WarmUp)
                delays.Add(Stopwatch.GetElapsedTime(acknowledged).TotalMilliseconds);
        }
        return delays;
    }

    /// <summary>Measures puts while each watcher follows one of the written keys.</summary>
    /// <returns>The measurement, how many changes the watchers got, and how often a watcher fell behind and had to
    /// start again.</returns>
    public static async Task<(Measurement Puts, int Changes, int Restarts)> PutWatchedAsync(
        MeasuredStore target, LoadPlan plan, int watchers, CancellationToken cancellation)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        int changes = 0, restarts = 0;
        IAsyncEnumerator<Change>[] watches = await Task.WhenAll(Enumerable.Range(0, watchers)
            .Select(number => StartAsync(target.Store, LoadKeys.Key(number % plan.Keys), end.Token)));
        Task following = Task.WhenAll(watches.Select(FollowAsync));
        Measurement puts = await target.PutAsync(plan, cancellation);
        await end.CancelAsync();
        await following;
        return (puts, changes, restarts);

        async Task FollowAsync(IAsyncEnumerator<Change> watch)
        {
            try
            {
                while (await watch.MoveNextAsync())
                    Interlocked.Increment(ref watch.Current.Kind == ChangeKind.Start ? ref restarts : ref changes);
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                await watch.DisposeAsync();
            }
        }
    }

    private static async Task<IAsyncEnumerator<Change>> StartAsync(
        IKeyValueStore store, byte[] key, CancellationToken cancellation)
    {
        IAsyncEnumerator<Change> watch =
            store.WatchAsync(KeyRange.Of(key), from: null, cancellation).GetAsyncEnumerator(cancellation);
        await watch.MoveNextAsync();
        return watch;
    }
}
