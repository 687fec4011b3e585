using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <summary>
/// Reads several chunks at a time, while the earlier ones are sent. On a busy node, the way to a worker and back takes longer
/// than reading one chunk.
/// </summary>
/// <param name="content">Belongs to this transfer.</param>
internal sealed class ReadAheadTransfer(IStateTransfer content) : IStateTransfer
{
    /// <summary>No piece of a snapshot may be larger.</summary>
    public const int MostBytesAtOnce = 1 << 20;

    private const int ChunksAtOnce = 8;

    // The bytes from the offset on, and the read of those that follow them.
    private long _offset;
    private ReadOnlyMemory<byte> _ready;
    private Task<ReadOnlyMemory<byte>>? _following;

    public EntryId Last => content.Last;

    public long LengthBytes => content.LengthBytes;

    public uint Checksum => content.Checksum;

    public async Task<ReadOnlyMemory<byte>> ReadAsync(long offset, int mostBytes)
    {
        if (offset != _offset)
        {
            await DiscardAsync();
            _offset = offset;
        }
        if (_ready.IsEmpty)
        {
            // The follower may refuse the first chunk, so that is read alone.
            _ready = await (_following ?? content.ReadAsync(offset, mostBytes));
            long end = offset + _ready.Length;
            _following = offset > 0 && end < LengthBytes ? content.ReadAsync(end, Math.Clamp(MostBytesAtOnce / mostBytes, 1, ChunksAtOnce) * mostBytes) : null;
        }
        ReadOnlyMemory<byte> chunk = _ready[..Math.Min(mostBytes, _ready.Length)];
        (_offset, _ready) = (offset + chunk.Length, _ready[chunk.Length..]);
        return chunk;
    }

    public async ValueTask DisposeAsync()
    {
        // The rows must stay until this read has ended. If it has met damage, the next transfer or check does too.
        if (_following is Task read) await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        await content.DisposeAsync();
    }

    private async Task DiscardAsync()
    {
        if (_following is not null) await _following;
        (_ready, _following) = (default, null);
    }
}
