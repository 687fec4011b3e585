using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Storage.Tests;
using Orleans.Raft.Testing;
using static Orleans.Raft.Testing.StorageMachine;
using Replica = Orleans.Raft.Testing.MachineReplica;

namespace Orleans.Raft.Mutations;

/// <summary>Bugs in the log, its recovery, its removal, and snapshot files.</summary>
public sealed class StorageMutations
{
    private const string FirstSegment = "log/00000001.log";

    [Fact]
    public void Detects_an_acknowledgement_before_the_flush() => Mutation.IsFound(FaultPoint.LogNotFlushed,
        "0 of 3 acknowledged entries survived", faults =>
    {
        Machine machine = Start(faults);
        machine.OpenReplica(G1).Write(Entries(1, 3));
        machine.Reopen();
        RequireEntries(machine, 3);
    });

    [Fact]
    public void Detects_a_log_batch_accepted_despite_a_wrong_checksum() => Mutation.IsFound(
        FaultPoint.LogChecksumIgnored, "became", faults =>
    {
        Machine machine = Start(faults);
        Replica replica = machine.OpenReplica(G1);
        for (ulong index = 1; index <= 3; index++) replica.Write(Entries(index, 1));
        machine.Crash();
        int payload = machine.Disk.ReadAll(FirstSegment).AsSpan().IndexOf(Entry(2).Payload.Span);
        machine.Disk.Rot(FirstSegment, payload + 5);
        if (IsRefused(machine)) return;
        Same.Entries(Entries(1, 3), machine.OpenReplica(G1).State.Entries.Span);
    });

    [Fact]
    public void Detects_a_snapshot_accepted_despite_a_wrong_checksum() => Mutation.IsFound(
        FaultPoint.SnapshotChecksumIgnored, "a damaged snapshot was believed", faults =>
    {
        Machine machine = Start(faults);
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 3));
        SnapshotFile file = machine.WriteSnapshot(replica.Storage, Id(3), Content(5000));
        replica.RecordSnapshot(file);
        string path = machine.Disk.Files.Single(name => name.StartsWith("snapshots/", StringComparison.Ordinal));
        machine.Disk.Rot(path, 2000);
        Exception? refusal = Record.Exception(() => machine.ReadSnapshot(replica.Storage, file));
        Assert.True(refusal is CorruptionException, "a damaged snapshot was believed");
    });

    [Fact]
    public void Detects_a_torn_tail_that_is_kept() => Mutation.IsFound(FaultPoint.TornTailKept,
        "was written after it", faults =>
    {
        Machine machine = Start(faults);
        Replica replica = machine.OpenReplica(G1);
        for (ulong index = 1; index <= 3; index++) replica.Write(Entries(index, 1));
        machine.Crash();
        int payload = machine.Disk.ReadAll(FirstSegment).AsSpan().IndexOf(Entry(3).Payload.Span);
        machine.Disk.Rot(FirstSegment, payload + 5);
        machine.Open();
        RequireEntries(machine, 2);
        machine.OpenReplica(G1).Write(Entries(3, 2));
        machine.Reopen();
        RequireEntries(machine, 4);
    });

    [Fact]
    public void Detects_recovered_data_that_was_not_flushed() => Mutation.IsFound(FaultPoint.RecoveredNotFlushed,
        "3 of 4 acknowledged entries survived", faults =>
    {
        Machine machine = Start(faults);
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 3));
        machine.Disk.FailNext(DiskOperationKind.Flush, FirstSegment);
        replica.Submit(Entries(4, 1));
        machine.Scheduler.RunUntilIdle();
        Assert.Single(replica.Observer.Failures);
        // The process dies, but the machine keeps running, so the fourth entry is still in the page cache.
        machine.Crash();
        machine.Open();
        machine.Reopen();
        RequireEntries(machine, 4);
    });

    [Fact]
    public void Detects_records_of_an_idle_group_lost_when_a_segment_is_deleted() => Mutation.IsFound(
        FaultPoint.IdleGroupDropped, "the idle group's vote is lost", faults =>
    {
        Machine machine = Start(faults, segmentBytes: 8192);
        machine.OpenReplica(G1).Write(hardState: new HardState(new Term(3), new ReplicaId(2), default));
        RemovalTests.RunHot(machine, machine.OpenReplica(G2), 1, 100);
        // The second segment has been removed, so the first one is obsolete too.
        Assert.DoesNotContain("log/00000002.log", machine.Disk.Files);
        machine.Reopen();
        HardState state = machine.OpenReplica(G1).State.HardState;
        Assert.True(state == new HardState(new Term(3), new ReplicaId(2), default), "the idle group's vote is lost");
    });

    [Fact]
    public void Detects_a_fenced_instance_that_still_writes() => Mutation.IsFound(FaultPoint.FencedInstanceWrites,
        "a fenced instance wrote", faults =>
    {
        Machine machine = Start(faults);
        Replica older = machine.OpenReplica(G1);
        Replica newer = machine.OpenReplica(G1);
        older.Submit(Entries(1, 1, term: 9), new HardState(new Term(9), new ReplicaId(3), default));
        newer.Write(Entries(1, 1, term: 2), new HardState(new Term(2), new ReplicaId(1), default));
        Assert.True(older.Observer.Durable == 0, "a fenced instance wrote, and was told that it is durable");
        machine.Reopen();
        RequireEntries(machine, 1);
    });

    /// <summary>Opening can race with removal: a caller may look a replica up just before it is removed.</summary>
    [Fact]
    public void Detects_a_removed_replica_that_is_opened_again() => Mutation.IsFound(FaultPoint.RemovedReplicaOpened,
        "it came back with 0 entries", faults =>
    {
        Machine machine = Start(faults);
        machine.OpenReplica(G1).Write(Entries(1, 3));
        machine.Retire(G1, 1);
        int? entries = null;
        Exception? refusal = Record.Exception(() => entries = machine.OpenReplica(G1).State.Entries.Length);
        Assert.True(refusal is ReplicaRefusedException, $"it came back with {entries} entries {refusal}");
    });

    [Fact]
    public void Detects_a_snapshot_that_was_not_flushed() => Mutation.IsFound(FaultPoint.SnapshotNotFlushed,
        "it has 0 bytes instead of", faults =>
    {
        Machine machine = Start(faults);
        Replica replica = machine.OpenReplica(G1);
        replica.Write(Entries(1, 3));
        replica.RecordSnapshot(machine.WriteSnapshot(replica.Storage, Id(3), Content(5000)));
        machine.Reopen();
        Assert.Equal(Id(3), machine.OpenReplica(G1).State.Snapshot);
    });

    private static Machine Start(FaultPoints faults, int segmentBytes = 16 << 10)
    {
        var machine = new Machine(segmentBytes: segmentBytes)
        {
            Change = options => options with { Faults = faults },
        };
        machine.Open();
        return machine;
    }

    private static bool IsRefused(Machine machine)
    {
        Exception? refusal = Record.Exception(() => machine.Open());
        Assert.True(refusal is null or CorruptionException, $"{refusal}");
        return refusal is not null;
    }

    private static void RequireEntries(Machine machine, int expected)
    {
        int survived = machine.OpenReplica(G1).State.Entries.Length;
        Assert.True(survived == expected, $"{survived} of {expected} acknowledged entries survived");
    }
}
