using System.Diagnostics.Metrics;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Writes messages to a connection without ever blocking. Those that are added while the loop works, or while a write
/// is under way, share the next system call. Thread-safe.
/// </summary>
/// <param name="isPoolLate">
/// Whether a write gets a thread of its own. One that finds the socket full would otherwise resume in the thread pool, and all
/// heartbeats would wait behind the application's calls.
/// </param>
internal sealed class LinkWriter(Stream stream, TaskScheduler loop, Func<bool>? isPoolLate = null) : IDisposable
{
    /// <summary>Senders of frames wait while more than this is unsent. A larger buffer is not kept either.</summary>
    internal const int UsualBytes = 1 << 20;

    /// <summary>A connection that is this far behind is closed.</summary>
    internal const int MostWaitingBytes = 32 << 20;

    private static readonly Counter<long> s_writes = new Meter(StoreTelemetry.Name).CreateCounter<long>(
        "raft.link_writes", "{write}", "Writes to the direct links to other silos.");

    private readonly Lock _lock = new();
    private ByteBuffer _waiting = new();
    private ByteBuffer _writing = new();
    private bool _isFlushing;
    private bool _isClosed;
    private TaskCompletionSource? _caughtUp;

    /// <summary>Completes once little is waiting, or the connection is closed.</summary>
    public Task CaughtUp
    {
        get
        {
            lock (_lock)
            {
                return _isClosed || _waiting.Length <= UsualBytes ? Task.CompletedTask
                    : (_caughtUp ??= new()).Task;
            }
        }
    }

    /// <returns>False if the message will not be sent.</returns>
    public bool TryWrite(LinkMessageKind kind, uint number, ReadOnlySpan<byte> start, ReadOnlySpan<byte> rest)
    {
        if ((long)start.Length + rest.Length > LinkMessage.MostBodyBytes) return false;
        bool isAdded;
        lock (_lock)
        {
            isAdded = !_isClosed && _waiting.Length <= MostWaitingBytes && TryAdd(kind, number, start, rest);
            if (isAdded && _isFlushing) return true;
            _isFlushing |= isAdded;
        }
        if (!isAdded)
        {
            // The other silo then stops waiting for replies on this connection, and opens a new one.
            Dispose();
            return false;
        }
        if (isPoolLate?.Invoke() == true && TryFlushOnNewThread()) return true;
        // A write must not resume on a grain's scheduler, because the grain can end first.
        if (TaskScheduler.Current == TaskScheduler.Default) _ = FlushAsync();
        else SharedWork.Start(static writer => ((LinkWriter)writer!).FlushAsync(), this, TaskCreationOptions.None, loop);
        return true;
    }

    public void Dispose()
    {
        lock (_lock)
        {
            if (_isClosed) return;
            _isClosed = true;
        }
        _caughtUp?.TrySetResult();
        stream.Dispose();
    }

    /// <summary>A sender of frames expects no exception, and half a message would spoil all later ones.</summary>
    private bool TryAdd(LinkMessageKind kind, uint number, ReadOnlySpan<byte> start, ReadOnlySpan<byte> rest)
    {
        int length = _waiting.Length;
        try
        {
            LinkMessage.Write(_waiting, kind, number, start, rest);
            return true;
        }
        catch (OutOfMemoryException)
        {
            _waiting.Truncate(length);
            return false;
        }
    }

    /// <returns>False if the process may start no further thread.</returns>
    private bool TryFlushOnNewThread()
    {
        try
        {
            _ = Task.Factory.StartNew(Flush, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            return true;
        }
        catch (TaskSchedulerException)
        {
            return false;
        }
    }

    private async Task FlushAsync()
    {
        try
        {
            for (; TakeWaiting(); s_writes.Add(1))
            {
                await stream.WriteAsync(_writing.WrittenMemory);
                await stream.FlushAsync();
            }
        }
        catch (Exception failure) when (DirectLink.IsBroken(failure))
        {
            Dispose();
        }
    }

    private void Flush()
    {
        try
        {
            for (; TakeWaiting(); s_writes.Add(1)) stream.Write(_writing.Written);
        }
        catch (Exception failure)
        {
            Dispose();
            if (!DirectLink.IsBroken(failure)) throw;
        }
    }

    private bool TakeWaiting()
    {
        if (_writing.Length > UsualBytes) _writing = new ByteBuffer();
        else _writing.Clear();
        TaskCompletionSource? caughtUp;
        bool isFlushing;
        lock (_lock)
        {
            (_waiting, _writing) = (_writing, _waiting);
            (caughtUp, _caughtUp) = (_caughtUp, null);
            isFlushing = _isFlushing = _writing.Length > 0;
        }
        // Senders resume here and not in the thread pool, so the lock must be free.
        caughtUp?.TrySetResult();
        return isFlushing;
    }
}
