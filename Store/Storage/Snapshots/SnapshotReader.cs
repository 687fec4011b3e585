using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>
/// Reads the content of a snapshot file. The checksum is verified only when the caller reads the whole content
/// sequentially.
/// </summary>
internal sealed class SnapshotReader(SnapshotFile snapshot, IDiskFile file, ActivityGate gate, Action released,
    FaultPoints faults) : ISnapshotReader
{
    private readonly ContentCheck _check = new(snapshot);
    private bool _disposed;

    public SnapshotFile File => snapshot;

    /// <inheritdoc/>
    /// <exception cref="CorruptionException">
    /// The file ends too early, or the content was read from start to end and its checksum is wrong.
    /// </exception>
    public async ValueTask<int> ReadAsync(long offset, Memory<byte> buffer)
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        gate.Enter();
        try
        {
            int wanted = (int)Math.Min(buffer.Length, Math.Max(0, snapshot.LengthBytes - offset));
            long start = SnapshotFileFormat.HeaderBytes + offset;
            int read = wanted == 0 ? 0 : await file.ReadAsync(start, buffer[..wanted]);
            if (read < wanted) throw Corruption.Found(file.Path, start + read, "the file ends too early");
            if (!_check.Accepts(offset, buffer.Span[..read]) && !faults.Has(FaultPoint.SnapshotChecksumIgnored))
                throw Corruption.Found(file.Path, SnapshotFileFormat.HeaderBytes, "the checksum of the content is wrong");
            return read;
        }
        finally
        {
            gate.Exit();
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_disposed) return;
        _disposed = true;
        await file.DisposeAsync();
        released();
    }
}
