using System.Runtime.InteropServices;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>A RocksDB write batch. It does not depend on a database.</summary>
internal sealed class RocksBatch : SafeHandle, IEngineBatch
{
    public RocksBatch()
        : base(0, ownsHandle: true) => SetHandle(Native.rocksdb_writebatch_create());

    public override bool IsInvalid => handle == 0;

    public long Bytes
    {
        get
        {
            _ = Native.rocksdb_writebatch_data(this, out nuint bytes);
            return (long)bytes;
        }
    }

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        Native.rocksdb_writebatch_put(this, key, (nuint)key.Length, value, (nuint)value.Length);

    public void Delete(ReadOnlySpan<byte> key) => Native.rocksdb_writebatch_delete(this, key, (nuint)key.Length);

    public void DeleteRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
        Native.rocksdb_writebatch_delete_range(this, start, (nuint)start.Length, end, (nuint)end.Length);

    protected override bool ReleaseHandle()
    {
        Native.rocksdb_writebatch_destroy(handle);
        return true;
    }
}
