using Orleans.Raft.Core;

namespace Orleans.Raft.Storage.PostgreSql;

/// <summary>
/// A session on an open slot. It retries database calls until they succeed. The session ends permanently when it is
/// closed, when the slot is opened again, or when the database reports an unrecoverable failure.
/// </summary>
internal sealed class SlotSession(ISlotDatabase database, SlotContent content, DatabaseStorageOptions options)
{
    private readonly Lock _lock = new();
    private readonly HashSet<TaskCompletionSource> _pauses = [];
    private volatile Exception? _ended;

    public ISlotDatabase Database => database;

    public DatabaseStorageOptions Options => options;

    public StoreId StoreId => content.StoreId;

    public ulong Incarnation => content.Incarnation;

    public RowChecksum Checksum { get; } = new(content.StoreId);

    /// <summary>Why this session ended; null while it is active.</summary>
    public Exception? Ended => _ended;

    /// <summary>Called once when this session ends, with the reason.</summary>
    public Action<Exception>? OnEnd { get; set; }

    /// <summary>Ends this session; only the first reason is kept.</summary>
    public void End(Exception reason)
    {
        if (!TryEnd(reason)) return;
        if (reason is FencedException) options.Logger.SlotTaken(database.Description, reason.Message);
        OnEnd?.Invoke(reason);
    }

    /// <summary>Ends this session because the storage is closing.</summary>
    public void Close()
    {
        var reason = new FencedException("The storage was closed or crashed. Pending writes may or may not be "
            + "durable. Open the storage again.");
        if (TryEnd(reason)) OnEnd?.Invoke(reason);
    }

    public void ThrowIfEnded()
    {
        if (_ended is { } reason) throw reason;
    }

    /// <summary>
    /// Retries a call with exponential backoff until the database answers. If the session ends first, throws the
    /// exception that ended it.
    /// </summary>
    /// <param name="trouble">
    /// Called with the reason for each failed attempt, and with null once the database has answered.
    /// </param>
    /// <param name="gaveUp">A kind of failure that is thrown instead of retried.</param>
    public async ValueTask<T> UntilAnsweredAsync<T>(
        Func<ISlotDatabase, ValueTask<T>> question, Action<string?>? trouble = null,
        DatabaseFailure? gaveUp = null)
    {
        TimeSpan pause = options.FirstPause;
        string? told = null;
        while (true)
        {
            ThrowIfEnded();
            try
            {
                T answer = await question(database);
                if (told is not null) options.Logger.TroubleEnded(database.Description);
                trouble?.Invoke(null);
                ThrowIfEnded(); // An answer must not be used once this session has ended.
                return answer;
            }
            catch (Exception) when (_ended is not null)
            {
                throw _ended;
            }
            catch (DatabaseException failure) when (!failure.IsFinal)
            {
                if (failure.Failure == gaveUp) throw;
                if (told != failure.Message) options.Logger.Troubled(database.Description, failure.Message);
                told = failure.Message;
                trouble?.Invoke(told);
            }
            catch (Exception failure)
            {
                End(failure);
                throw;
            }
            await PauseAsync(pause);
            pause = pause * 2 < options.LongestPause ? pause * 2 : options.LongestPause;
        }
    }

    public async ValueTask UntilDoneAsync(Func<ISlotDatabase, ValueTask> command, Action<string?>? trouble = null,
        DatabaseFailure? gaveUp = null) => await UntilAnsweredAsync(async asked =>
        {
            await command(asked);
            return true;
        }, trouble, gaveUp);

    private bool TryEnd(Exception reason)
    {
        lock (_lock)
        {
            if (_ended is not null) return false;
            _ended = reason;
            foreach (TaskCompletionSource pause in _pauses) pause.TrySetResult();
            return true;
        }
    }

    /// <summary>Waits for the given time, or until this session ends.</summary>
    private async ValueTask PauseAsync(TimeSpan length)
    {
        var over = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_ended is not null) return;
            _pauses.Add(over);
        }
        await using (options.Time.CreateTimer(_ => over.TrySetResult(), null, length, Timeout.InfiniteTimeSpan))
            await over.Task;
        lock (_lock) _pauses.Remove(over);
    }
}
