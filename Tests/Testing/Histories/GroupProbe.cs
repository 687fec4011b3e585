using System.Diagnostics;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Linearizability;
using Operation = Orleans.Raft.Linearizability.Operation;

namespace Orleans.Raft.Histories;

/// <summary>Repeatedly writes or reads one key of a group, and records each answer and its time.</summary>
/// <param name="store">A client of its own, so that the probe does not wait behind other calls.</param>
/// <param name="client">Its number in the history.</param>
public sealed class GroupProbe(IKeyValueStore store, History history, int client, string key, bool writes)
{
    /// <summary>
    /// How many times longer the probe pauses between calls while the test is not waiting for an answer.
    /// </summary>
    private const int IdlePauses = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly Lock _lock = new();
    private readonly List<(long After, TaskCompletionSource<TimeSpan> Answered)> _awaited = [];
    private int _number;

    /// <summary>Repeats the probe's call until cancellation.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        for (long pauses = 0; !stop.IsCancellationRequested; pauses++)
        {
            long invoked = Stopwatch.GetTimestamp();
            bool isDue;
            lock (_lock) isDue = _awaited.Count > 0 || pauses % IdlePauses == 0;
            if (isDue && await CallAsync() is null) Note(invoked);
            await Task.Delay(Pause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The time from a moment until the first answer to a call that began after it.</summary>
    public Task<TimeSpan> AnsweredAsync(long after)
    {
        var answered = new TaskCompletionSource<TimeSpan>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock) _awaited.Add((after, answered));
        return answered.Task;
    }

    /// <summary>Calls once.</summary>
    /// <returns>The reason why the call was not answered; null if it was answered.</returns>
    public async Task<string?> CallAsync()
    {
        Operation operation = writes
            ? Operation.Put(key, key, $"{client}.{Interlocked.Increment(ref _number)}")
            : Operation.Get(key, key);
        int id = history.Invoke(client, operation, Stopwatch.GetTimestamp());
        try
        {
            Answer answer = await store.ExecuteAsync(operation);
            history.Complete(id, answer, Stopwatch.GetTimestamp());
            return null;
        }
        catch (UnavailableException failure)
        {
            history.Refuse(id);
            return failure.Message;
        }
        catch (OutcomeUnknownException failure)
        {
            history.Unknown(id);
            return failure.Message;
        }
    }

    private void Note(long invoked)
    {
        TimeSpan now = Stopwatch.GetElapsedTime(0);
        lock (_lock)
        {
            foreach ((long after, TaskCompletionSource<TimeSpan> answered) in _awaited)
                if (invoked >= after) answered.TrySetResult(now - Stopwatch.GetElapsedTime(0, after));
            _awaited.RemoveAll(awaited => awaited.Answered.Task.IsCompleted);
        }
    }
}
