namespace Orleans.Raft.KeyValue;

/// <summary>Tells groups the outcome of a client's transactions, so that they unlock the keys. The caller of the
/// transaction does not wait for it. Any thread may call it.</summary>
internal sealed class TransactionFinisher(KvClient client, TimeProvider time)
{
    private static readonly TimeSpan ForgetPeriod = TimeSpan.FromMilliseconds(25);

    private readonly Lock _lock = new();
    private Task _nextForgetting = Task.CompletedTask;
    private int _running;
    private TaskCompletionSource<bool>? _idle;

    public void Commit(TransactionId id, ReadOnlyMemory<byte> decidingKey, TransactionPart[] parts) =>
        _ = RunAsync(id, parts, isCommitted: true, decidingKey);

    /// <summary>Unlocks the keys. Call it only if the decision was refused or will never be sent.</summary>
    public void Abort(TransactionId id, TransactionPart[] parts) =>
        _ = RunAsync(id, Array.FindAll(parts, static part => part.MayHoldLocks), isCommitted: false, default);

    /// <summary>Completes, with true, when no transaction is being finished.</summary>
    public Task<bool> WhenIdleAsync()
    {
        lock (_lock)
        {
            if (_running == 0) return Task.FromResult(true);
            return (_idle ??= new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private async Task RunAsync(
        TransactionId id, TransactionPart[] parts, bool isCommitted, ReadOnlyMemory<byte> decidingKey)
    {
        lock (_lock) _running++;
        try
        {
            TimeSpan deadline = client.NextDeadline();
            var finishing = new Task[parts.Length];
            for (int i = 0; i < parts.Length; i++)
                finishing[i] = FinishAsync(id, parts[i].Content.FindBounds().ToRange(), isCommitted, deadline);
            await (finishing is [var only] ? only : Tasks.AwaitAllAsync(finishing));
            if (!isCommitted) return;
            await NextForgettingAsync();
            byte[] forget = TransactionStep.Forget(id, decidingKey.Span);
            await client.SendWrite(client.OwnerOf(decidingKey.Span), forget, deadline, canMove: true, default);
        }
        catch (Exception failure) when (failure is KeyValueException or ObjectDisposedException)
        {
            // The outcome is already final. The groups' leaders will finish the cleanup, as they do after a client
            // crash.
        }
        finally
        {
            NoteEnded();
        }
    }

    /// <summary>Returns only when every group with a piece of the range has finished its part.</summary>
    private async Task FinishAsync(TransactionId id, KeyRange range, bool isCommitted, TimeSpan deadline)
    {
        bool isDone;
        do
        {
            isDone = true;
            foreach ((GroupDescriptor owner, KeyRange piece) in client.Ranges!.Divide(range))
            {
                byte[] finish = TransactionStep.Finish(id, piece, isCommitted);
                OperationAnswer answer = await client.SendWrite(owner.Group, finish, deadline, canMove: false, default);
                isDone &= answer.Status == AnswerStatus.Ok;
            }
            if (!isDone) await client.RefreshRoutesAsync(deadline);
        }
        while (!isDone);
    }

    /// <summary>
    /// Waits until the next time at which commit records are removed. The records block no calls, so their removal is
    /// delayed to let many removals share one log entry.
    /// </summary>
    private Task NextForgettingAsync()
    {
        lock (_lock)
        {
            if (_nextForgetting.IsCompleted) _nextForgetting = Task.Delay(ForgetPeriod, time);
            return _nextForgetting;
        }
    }

    private void NoteEnded()
    {
        lock (_lock)
        {
            if (--_running > 0) return;
            _idle?.SetResult(true);
            _idle = null;
        }
    }
}
