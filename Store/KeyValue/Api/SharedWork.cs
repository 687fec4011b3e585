namespace Orleans.Raft.KeyValue;

/// <summary>Starts work that serves many callers, such as a batch or a replica's turn.</summary>
internal static class SharedWork
{
    /// <summary>
    /// Starts the work without the present caller's execution context. Otherwise the work, and all that it starts in
    /// turn, would be part of that caller's trace and carry its request context.
    /// </summary>
    public static void Start<T>(Func<object?, T> work, object state, TaskCreationOptions options, TaskScheduler scheduler)
    {
        using (ExecutionContext.SuppressFlow())
            _ = Task.Factory.StartNew(work, state, CancellationToken.None, options, scheduler);
    }

    /// <inheritdoc cref="Start{T}"/>
    public static void Start(Action<object?> work, object state, TaskCreationOptions options, TaskScheduler scheduler)
    {
        using (ExecutionContext.SuppressFlow())
            _ = Task.Factory.StartNew(work, state, CancellationToken.None, options, scheduler);
    }
}
