using System.Collections.Concurrent;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Does a step that writes must wait for, once for each key. A step that has failed runs again. Thread-safe.</summary>
internal sealed class OnceEach<TKey>(ProviderRuntime runtime) where TKey : notnull
{
    /// <summary>An application can make up a name for each state.</summary>
    private const int MostKeys = 10_000;

    private readonly ConcurrentDictionary<TKey, Lazy<Task>> _started = [];

    public bool IsDone(TKey key) => _started.TryGetValue(key, out Lazy<Task>? work) && work.Value.IsCompletedSuccessfully;

    public async ValueTask RunAsync(TKey key, Func<TKey, Task> step, CancellationToken token)
    {
        if (_started.Count > MostKeys) _started.Clear();
        Lazy<Task> work = _started.GetOrAdd(key, static (key, with) => new(() => with.runtime.Start(() => with.step(key))), (runtime, step));
        try
        {
            await work.Value.WaitAsync(token);
        }
        catch (Exception failure) when (work.Value.IsFaulted || work.Value.IsCanceled)
        {
            _started.TryRemove(KeyValuePair.Create(key, work));
            // The caller's own write has not been sent.
            if (failure is OutcomeUnknownException) throw new UnavailableException(failure.Message);
            throw;
        }
    }
}
