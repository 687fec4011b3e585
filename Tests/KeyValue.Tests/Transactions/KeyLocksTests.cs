using System.Text;
using Orleans.Raft.Node;

namespace Orleans.Raft.KeyValue.Tests;

public sealed class KeyLocksTests
{
    private readonly KeyLocks _locks = new();

    [Fact]
    public void A_scan_stops_at_the_first_write_locked_key_as_locks_are_taken_and_released()
    {
        _locks.Take(new TransactionContent { Conditions = { new TransactionCondition(Bytes.Of("a"), 0) } });
        _locks.Take(Writing("m"));
        Assert.Equal("m", FirstWritten());
        _locks.Take(Writing("c"));
        Assert.Equal("c", FirstWritten());
        _locks.Release(Writing("c"));
        Assert.Equal("m", FirstWritten());
        _locks.Release(Writing("m"));
        Assert.Null(FirstWritten());
    }

    private static TransactionContent Writing(string key) =>
        new() { Writes = { new WriteOperation(Bytes.Of(key), Bytes.Of("1")) } };

    private string? FirstWritten()
    {
        _locks.EndEntry();
        var batch = new ReadBatchWriter();
        batch.AddScan(ColumnFamily.Default, [], [], 10, false);
        var scan = new ReadBatchReader(batch.ToArray());
        scan.MoveNext();
        return _locks.FirstWritten(in scan) is { } key ? Encoding.UTF8.GetString(key) : null;
    }
}
