using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

public sealed class FirstSegmentTests
{
    [Theory]
    [InlineData(15, 100_000)]
    [InlineData(1, 1_500_000)]
    public void A_new_log_begins_with_a_small_segment_and_continues_in_a_full_size_one(int count, int entryBytes)
    {
        var machine = new Machine(segmentBytes: 4 << 20);
        machine.Open();
        Assert.Equal(1 << 20, machine.Disk.ReadAll("log/00000001.log").Length);
        Replica replica = machine.OpenReplica(G1);
        LogEntry[] entries = Entries(1, count, bytes: entryBytes);
        foreach (LogEntry entry in entries) replica.Write([entry]);
        Assert.Equal(4 << 20, machine.Disk.ReadAll("log/00000002.log").Length);
        machine.Reopen();
        Same.Entries(entries, machine.OpenReplica(G1).State.Entries.Span);
    }
}
