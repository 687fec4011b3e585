using System.Runtime.CompilerServices;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// The callers of one process that wait for the locks of one store. Only the first waiter of each lock watches it and
/// tries to take it, so a release wakes one waiter of each process. Thread-safe.
/// </summary>
internal sealed class LockWaiters
{
    private static readonly ConditionalWeakTable<IKeyValueStore, LockWaiters> s_ofStores = [];

    // Also the lock. Invariant: no line is empty, and the first waiter of each line is completed.
    private readonly Dictionary<ReadOnlyMemory<byte>, LinkedList<TaskCompletionSource>> _lines =
        new(BytesComparer.Instance);

    public static LockWaiters Of(IKeyValueStore store) => s_ofStores.GetOrCreateValue(store);

    /// <summary>Runs work once the earlier waiters for a lock have got it or given up.</summary>
    public async Task<T> InTurnAsync<T>(byte[] key, Func<Task<T>> work, CancellationToken token)
    {
        LinkedListNode<TaskCompletionSource> place = Join(key);
        try
        {
            await place.Value.Task.WaitAsync(token);
            return await work();
        }
        finally
        {
            Leave(key, place);
        }
    }

    private LinkedListNode<TaskCompletionSource> Join(byte[] key)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lines)
        {
            if (_lines.TryGetValue(key, out LinkedList<TaskCompletionSource>? line)) return line.AddLast(waiter);
            waiter.SetResult();
            return (_lines[key] = new()).AddLast(waiter);
        }
    }

    private void Leave(byte[] key, LinkedListNode<TaskCompletionSource> place)
    {
        lock (_lines)
        {
            LinkedList<TaskCompletionSource> line = place.List!;
            line.Remove(place);
            if (line.First is { } first) first.Value.TrySetResult();
            else _lines.Remove(key);
        }
    }
}
