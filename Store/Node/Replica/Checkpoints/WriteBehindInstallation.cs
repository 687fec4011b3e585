using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Stores several chunks at a time, while the next ones arrive; see <see cref="ReadAheadTransfer"/>. A failure is reported for a
/// later chunk, or for the last one, which waits until all are stored.
/// </summary>
/// <param name="target">Belongs to this installation.</param>
internal sealed class WriteBehindInstallation(IStateInstallation target, long lengthBytes, FaultPoints faults = default) : IStateInstallation
{
    private const int ChunksAtOnce = 4;

    private ByteBuffer _gathered = new();
    private ByteBuffer _handedOver = new();
    private Task _storing = Task.CompletedTask;
    private long _missingBytes = lengthBytes;

    public async Task AddAsync(ReadOnlyMemory<byte> part)
    {
        _gathered.Bytes(part.Span);
        _missingBytes -= part.Length;
        bool hasRoom = _gathered.Length < ChunksAtOnce * part.Length && _gathered.Length + part.Length <= ReadAheadTransfer.MostBytesAtOnce;
        if (_missingBytes > 0 && hasRoom) return;
        await _storing;
        (_gathered, _handedOver) = (_handedOver, _gathered);
        _gathered.Clear();
        _storing = target.AddAsync(_handedOver.WrittenMemory);
        if (_missingBytes <= 0 && !faults.Has(FaultPoint.LastChunkNotAwaited)) await _storing;
    }

    public GroupState Complete() => target.Complete();

    public Task FinishAsync(uint checksum) => target.FinishAsync(checksum);

    public void Adopt() => target.Adopt();

    public async ValueTask DisposeAsync()
    {
        // These rows are discarded. If the disk has failed, the next attempt reports that.
        await _storing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await target.DisposeAsync();
    }
}
