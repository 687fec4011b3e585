using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The record of one transactional state. The calls are those of <see cref="RecordStore"/>.</summary>
internal interface IStateRow
{
    Task<StoredRecord?> ReadAsync(CancellationToken token);

    Task<StoredRecord?> FenceAsync(StoredRecord? read, long stamp, CancellationToken token);

    Task<RecordWrite> WriteAsync(
        ReadOnlyMemory<byte> value, RecordVersion expected, long stamp, bool useReserve, CancellationToken token);
}

/// <summary>A record whose key never changes.</summary>
internal sealed class FixedRow(RecordStore records, byte[] key) : IStateRow
{
    public Task<StoredRecord?> ReadAsync(CancellationToken token) => records.ReadAsync(key, token);

    public Task<StoredRecord?> FenceAsync(StoredRecord? read, long stamp, CancellationToken token) =>
        records.FenceAsync(key, read, stamp, token);

    public Task<RecordWrite> WriteAsync(
        ReadOnlyMemory<byte> value, RecordVersion expected, long stamp, bool useReserve, CancellationToken token) =>
        records.WriteAsync(key, value, expected, token, stamp, useReserve);
}
