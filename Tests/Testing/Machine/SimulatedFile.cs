using Orleans.Raft.Storage;

namespace Orleans.Raft.Testing;

/// <summary>An open file of a <see cref="SimulatedDisk"/>.</summary>
internal sealed class SimulatedFile(SimulatedDisk disk, string path, SimulatedContent content, long life) : IDiskFile
{
    private Task _last = Task.CompletedTask;

    public string Path => path;

    public ValueTask<long> GetLengthAsync() => new(Do(DiskOperationKind.Read, 0, () => content.Length));

    public ValueTask<int> ReadAsync(long offset, Memory<byte> buffer) => InOrder(async () =>
    {
        await WaitAsync(DiskOperationKind.Read, buffer.Length);
        return Do(DiskOperationKind.Read, buffer.Length, () => content.Read(offset, buffer.Span));
    });

    public async ValueTask WriteAsync(long offset, ReadOnlyMemory<byte> bytes) =>
        await InOrder(() => WriteNowAsync(offset, bytes));

    public async ValueTask FlushAsync() => await InOrder(FlushNowAsync);

    public async ValueTask WriteAndFlushAsync(long offset, ReadOnlyMemory<byte> bytes) => await InOrder(async () =>
    {
        await WriteNowAsync(offset, bytes);
        return await FlushNowAsync();
    });

    /// <summary>
    /// Simulates allocation with an empty write at offset <paramref name="length"/>. That write extends the file and
    /// uses up disk space but stores no sectors, so the new part reads as zeros. Like any write, it can be slow or fail
    /// (for example on a full disk), and the new length may be lost in a crash until it is flushed. Never returns
    /// false.
    /// </summary>
    public ValueTask<bool> TryAllocateAsync(long length) => InOrder(() => WriteNowAsync(length, default));

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    private async ValueTask<bool> WriteNowAsync(long offset, ReadOnlyMemory<byte> bytes)
    {
        Do(DiskOperationKind.Write, bytes.Length, () =>
        {
            disk.Grow(content, offset + bytes.Length, path);
            content.Write(offset, bytes.Span);
            return true;
        });
        await WaitAsync(DiskOperationKind.Write, bytes.Length);
        return true;
    }

    private async ValueTask<bool> FlushNowAsync()
    {
        await WaitAsync(DiskOperationKind.Flush, 0);
        await disk.HangOf(path);
        return Do(DiskOperationKind.Flush, 0, () =>
        {
            content.Flush();
            return true;
        });
    }

    private ValueTask WaitAsync(DiskOperationKind kind, int length) =>
        disk.Latency?.Invoke(new DiskOperation(kind, path, length)) ?? ValueTask.CompletedTask;

    private T Do<T>(DiskOperationKind kind, int length, Func<T> action) =>
        disk.WithFile(life, new DiskOperation(kind, path, length), action);

    /// <summary>
    /// Runs an operation after the file's previous operation has ended. A failure of the previous operation is reported
    /// only to that operation's caller.
    /// </summary>
    private async ValueTask<T> InOrder<T>(Func<ValueTask<T>> operation)
    {
        Task before = _last;
        if (before.IsCompleted)
        {
            ValueTask<T> direct = operation();
            if (direct.IsCompleted) return await direct;
            Task<T> running = direct.AsTask();
            _last = running;
            return await running;
        }
        Task<T> queued = AfterAsync(before, operation);
        _last = queued;
        return await queued;
    }

    private static async Task<T> AfterAsync<T>(Task before, Func<ValueTask<T>> operation)
    {
        await Task.WhenAny(before);
        return await operation();
    }
}
