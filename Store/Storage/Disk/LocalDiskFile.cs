using Microsoft.Win32.SafeHandles;

namespace Orleans.Raft.Storage;

/// <summary>A real open file; all its operations run on one <see cref="DiskThread"/>.</summary>
internal sealed class LocalDiskFile(string path, SafeFileHandle handle, DiskThread thread, bool flushToDisk, bool isSegment)
    : IDiskFile
{
    /// <summary>
    /// <see cref="WriteAndFlushAsync"/> drops a log segment's writes of at least this size from the page cache, because
    /// the log is read only at startup. It drops the zeros that fill a new segment too: Linux may cache each large write
    /// as one unit, and then counts the whole unit as written whenever a small batch changes it.
    /// </summary>
    private const int UncachedBytes = 256 << 10;

    private long _length = RandomAccess.GetLength(handle);
    private bool _lengthChanged = true;

    // The lowest offset of the large writes that are still to be dropped; null if there are none.
    private long? _cachedFrom;

    public string Path => path;

    public ValueTask<long> GetLengthAsync() =>
        new(thread.RunAsync("measure", path, () => RandomAccess.GetLength(handle)));

    public ValueTask<int> ReadAsync(long offset, Memory<byte> buffer) => new(thread.RunAsync("read", path, () =>
    {
        int total = 0;
        while (total < buffer.Length)
        {
            int read = RandomAccess.Read(handle, buffer.Span[total..], offset + total);
            if (read == 0) break;
            total += read;
        }
        return total;
    }));

    public ValueTask WriteAsync(long offset, ReadOnlyMemory<byte> bytes) => new(thread.RunAsync("write", path, () =>
    {
        Write(offset, bytes.Span);
        return true;
    }));

    public ValueTask FlushAsync() => new(thread.RunAsync("flush", path, () =>
    {
        Flush();
        return true;
    }));

    public ValueTask WriteAndFlushAsync(long offset, ReadOnlyMemory<byte> bytes) =>
        new(thread.RunAsync("write and flush", path, () =>
        {
            Write(offset, bytes.Span);
            Flush();
            if (flushToDisk && _cachedFrom is { } from) UnixSystemCalls.DropCache(handle, from, _length - from);
            _cachedFrom = null;
            return true;
        }));

    public ValueTask<bool> TryAllocateAsync(long length) => new(thread.RunAsync("allocate", path, () =>
    {
        if (!UnixSystemCalls.TryAllocate(handle, length)) return false;
        (_length, _lengthChanged) = (length, true);
        return true;
    }));

    public ValueTask DisposeAsync() => handle.IsClosed
        ? ValueTask.CompletedTask
        : new(thread.RunAsync("close", path, () =>
    {
        handle.Dispose();
        return true;
    }));

    private void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        RandomAccess.Write(handle, bytes, offset);
        if (isSegment && bytes.Length >= UncachedBytes) _cachedFrom = Math.Min(_cachedFrom ?? offset, offset);
        if (offset + bytes.Length <= _length) return;
        _length = offset + bytes.Length;
        _lengthChanged = true;
    }

    private void Flush()
    {
        if (!flushToDisk) return;
        DiskFlush.FlushFile(handle, path, hasNewLength: _lengthChanged);
        _lengthChanged = false;
    }
}
