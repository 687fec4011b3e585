using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>While batches are large, new segments are allocated instead of filled with zeros.</summary>
public sealed class SegmentAllocationTests
{
    private const int SegmentBytes = 512 << 10;
    private const int LargeBytes = 300 << 10;

    [Fact]
    public void Zeros_are_written_only_while_batches_are_small()
    {
        var machine = new Machine(segmentBytes: SegmentBytes);
        machine.Open();
        int fills = 0;
        machine.Disk.Observed = operation =>
            fills += operation is (DiskOperationKind.Write, _, SegmentBytes) ? 1 : 0;
        Replica replica = machine.OpenReplica(G1);
        for (ulong index = 1; index <= 4; index++) replica.Write(Entries(index, 1, bytes: LargeBytes));
        Assert.Equal(0, fills);
        for (ulong index = 5; index <= 100; index++) replica.Write(Entries(index, 1, bytes: 10_000));
        Assert.NotEqual(0, fills);
    }

    [Fact]
    public void A_power_loss_at_any_step_of_an_allocated_segment_loses_no_acknowledged_entry()
    {
        LogEntry[] entries = Entries(1, 3, bytes: LargeBytes);
        for (int step = 0, acknowledged = 0; acknowledged < entries.Length; step++)
        {
            Assert.True(step < 500, $"only {acknowledged} entries were acknowledged within {step} disk operations");
            var machine = new Machine(segmentBytes: SegmentBytes);
            machine.Open();
            Replica replica = machine.OpenReplica(G1);
            machine.Disk.PowerOffAfter(step);
            foreach (LogEntry entry in entries) replica.Submit([entry]);
            machine.Settle();
            acknowledged = (int)replica.Observer.Durable;
            machine.Reopen(CrashLoss.Random);
            Same.Entries(entries.AsSpan(0, acknowledged), machine.OpenReplica(G1).State.Entries.Span[..acknowledged]);
        }
    }

    [Fact]
    public async Task Large_batches_in_real_files_survive_reopening()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("allocation-");
        NodeStorageOptions options = LocalDiskTests.Options with { SegmentBytes = SegmentBytes };
        LogEntry[] entries = Entries(1, 4, bytes: LargeBytes);
        try
        {
            await using var disk = new LocalDisk(directory.FullName);
            await using (NodeStorage storage = await NodeStorage.OpenAsync(disk, options))
            {
                IReplicaStorage replica = await storage.OpenReplicaAsync(G1, R1);
                foreach (LogEntry entry in entries)
                    await LocalDiskTests.WriteAsync(replica, entry.Index.Value, [entry]);
            }
            Assert.All(directory.GetFiles("*.log", SearchOption.AllDirectories),
                file => Assert.Equal(SegmentBytes, file.Length));
            await using NodeStorage again = await NodeStorage.OpenAsync(disk, options);
            IReplicaStorage reopened = await again.OpenReplicaAsync(G1, R1);
            Same.Entries(entries, reopened.Recovered.State.Entries.Span);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
