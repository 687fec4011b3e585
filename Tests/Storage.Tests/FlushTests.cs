using System.Runtime.InteropServices;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>Tests that acknowledged data is on the disk, whichever flush of a file or directory fails.</summary>
public sealed class FlushTests
{
    /// <summary>The state that the storage reported as durable, and the last request that it got.</summary>
    private sealed class Told
    {
        public byte[]? Formation { get; set; }

        public ulong Written { get; set; }

        public SnapshotFile? Snapshot { get; set; }

        public bool IsRetired { get; set; }
    }

    [Fact]
    public void Acknowledged_data_survives_a_power_failure_whichever_flush_fails()
    {
        var failed = new SortedSet<string>();
        int flushes = 0;
        while (RunWithFailure(++flushes, failed))
        {
        }
        Assert.InRange(flushes, 30, 1000);
        Assert.Superset(
            new SortedSet<string> { "", "log", "log/.log", "log/.tmp", "snapshots", "snapshots/.tmp", "store.tmp" }, failed);
    }

    /// <summary>An interruption by a signal is not a disk failure.</summary>
    [Fact]
    public void An_interrupted_flush_is_retried_and_any_other_error_is_reported()
    {
        int calls = 0;
        Assert.Equal(0, UnixSystemCalls.Repeat(7, Interrupted));
        Assert.Equal(4, calls);
        Assert.Equal(-1, UnixSystemCalls.Repeat(7, Failed));
        Assert.Equal(5, calls);

        int Interrupted(int descriptor)
        {
            Assert.Equal(7, descriptor);
            Marshal.SetLastPInvokeError(4);
            return ++calls < 4 ? -1 : 0;
        }

        int Failed(int descriptor)
        {
            calls++;
            Marshal.SetLastPInvokeError(5);
            return -1;
        }
    }

    /// <summary>Linux answers a flush of <c>/dev/null</c> with EINVAL.</summary>
    [LinuxFact]
    public async Task A_file_that_cannot_be_flushed_is_never_durable()
    {
        await using var disk = new LocalDisk("/dev");
        await using IDiskFile file = await disk.OpenAsync("null", create: false);
        DiskException first = await Assert.ThrowsAsync<DiskException>(async () => await file.FlushAsync());
        Assert.Equal(DiskFailure.Io, first.Failure);
        Assert.Contains("Cannot flush /dev/null", first.Message, StringComparison.Ordinal);
        Assert.Contains("another file system", first.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<DiskException>(async () => await file.WriteAndFlushAsync(0, Content(10)));
    }

    /// <summary>
    /// Runs the workload and fails the flush with the given number. Returns false if the workload ended before reaching
    /// that flush.
    /// </summary>
    private static bool RunWithFailure(int number, SortedSet<string> failed)
    {
        var machine = new Machine(segmentBytes: 4096);
        int flushes = 0;
        string? path = null;
        machine.Disk.Observed = operation =>
        {
            if (operation.Kind is not (DiskOperationKind.Flush or DiskOperationKind.FlushDirectory)) return;
            if (++flushes != number) return;
            path = operation.Path;
            machine.Disk.FailNext(operation.Kind, operation.Path);
        };
        var told = new Told();
        try
        {
            Use(machine, told);
        }
        catch (DiskException failure)
        {
            Assert.Equal(path, failure.Path);
        }
        machine.Disk.Observed = null;
        machine.Reopen();
        Check(machine, told, $"flush {number}, of '{path}', failed");
        if (path is null) return false;
        failed.Add(path.StartsWith("log/", StringComparison.Ordinal) || path.StartsWith("snapshots/", StringComparison.Ordinal)
            ? Path.GetDirectoryName(path) + "/" + Path.GetExtension(path)
            : path);
        return true;
    }

    private static void Use(Machine machine, Told told)
    {
        machine.Open();
        machine.Run(() => machine.Storage.WriteFormationAsync(Content(100)).AsTask());
        told.Formation = Content(100);
        Replica removed = machine.OpenReplica(G2);
        removed.Write(Entries(1, 1));
        Replica replica = machine.OpenReplica(G1);
        for (int i = 0; i < 20; i++)
        {
            replica.Write(Entries(told.Written + 1, 1, bytes: 700));
            told.Written++;
            if (i % 8 != 5) continue;
            SnapshotFile file = machine.WriteSnapshot(replica.Storage, Id(told.Written - 1), Content(2000, i));
            replica.RecordSnapshot(file);
            told.Snapshot = file;
        }
        machine.Retire(G2, 1);
        told.IsRetired = true;
    }

    private static void Check(Machine machine, Told told, string where)
    {
        if (told.Formation is not null)
            Assert.True(machine.Storage.Formation is { } found && found.Span.SequenceEqual(told.Formation), where);
        Replica replica = machine.OpenReplica(G1);
        Assert.True(replica.State.Snapshot.Index.Value + (ulong)replica.State.Entries.Length >= told.Written, where);
        if (told.Snapshot is { } snapshot)
            Assert.True(replica.Storage.Recovered.Snapshot!.Last.Index >= snapshot.Last.Index, where);
        if (told.IsRetired) Assert.True(machine.Storage.FindReplica(G2).Replica.IsNone, where);
    }
}
