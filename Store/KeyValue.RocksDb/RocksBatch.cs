using System.Runtime.InteropServices;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>A RocksDB write batch. It does not depend on a database.</summary>
internal sealed class RocksBatch : SafeHandle, IEngineBatch
{
    public RocksBatch(long expectedBytes = 0)
        : base(0, ownsHandle: true) =>
        SetHandle(Native.rocksdb_writebatch_create_with_params(
            (nuint)expectedBytes, maxBytes: 0, protectionBytesPerKey: 0, timestampBytes: 0));

    /// <summary>The bytes of the values that will go to a blob file.</summary>
    public long BlobBytes { get; private set; }

    public override bool IsInvalid => handle == 0;

    public long Bytes
    {
        get
        {
            _ = Native.rocksdb_writebatch_data(this, out nuint bytes);
            return (long)bytes;
        }
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Native.rocksdb_writebatch_put(this, key, (nuint)key.Length, value, (nuint)value.Length);
        if (value.Length >= DatabaseOptions.LargeValueBytes) BlobBytes += value.Length;
    }

    public void Delete(ReadOnlySpan<byte> key) => Native.rocksdb_writebatch_delete(this, key, (nuint)key.Length);

    public void DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        Native.rocksdb_writebatch_delete_range(this, start, (nuint)start.Length, end, (nuint)end.Length);

    protected override bool ReleaseHandle()
    {
        Native.rocksdb_writebatch_destroy(handle);
        return true;
    }
}
