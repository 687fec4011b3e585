using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>A new segment's zeros are flushed in parts, so that no flush delays the log for long.</summary>
public sealed class SegmentFillTests
{
    private const int Part = LargeFiles.FlushEveryBytes;

    // The first segment holds about 100 entries. The second is prepared once the first is half full.
    private const int EntryBytes = 10_000;
    private static readonly string s_second = LogSegment.PathOf(2) + DataDirectory.TemporarySuffix;

    private readonly Machine _machine = new(segmentBytes: 4 * Part);

    // The mebibytes that each flush of the second segment covered.
    private readonly List<int> _flushed = [];
    private readonly Replica _replica;
    private int _unflushedBytes;

    public SegmentFillTests()
    {
        _machine.Open();
        _replica = _machine.OpenReplica(G1);
        _machine.Disk.Observed = Observe;
    }

    [Fact]
    public void Zeros_are_flushed_in_parts()
    {
        Write(80);
        Assert.Equal([1, 1, 1, 1], _flushed);
    }

    [Fact]
    public void Zeros_are_flushed_only_once_more_when_the_log_waits_for_them()
    {
        _machine.Disk.HangFlushes(s_second);
        Write(80);
        _replica.Submit(Entries(81, 40, bytes: EntryBytes));
        _machine.Settle();
        _machine.Disk.ReleaseFlushes();
        _machine.Settle();
        Assert.Equal([1, 3], _flushed);
    }

    [Fact]
    public void A_full_disk_at_an_early_flush_makes_the_log_prepare_the_segment_again()
    {
        _machine.Disk.FailNext(DiskOperationKind.Flush, s_second, DiskFailure.Full);
        Write(120);
        Assert.Equal([1, 4], _flushed);
        _machine.Reopen();
        Same.Entries(Entries(1, 120, bytes: EntryBytes), _machine.OpenReplica(G1).State.Entries.Span);
    }

    [Fact]
    public void Any_other_error_at_an_early_flush_stops_the_log()
    {
        _machine.Disk.FailNext(DiskOperationKind.Flush, s_second);
        Write(50);
        _replica.Submit(Entries(51, 5, bytes: EntryBytes));
        _machine.Settle();
        _replica.Submit(Entries(56, 1));
        _machine.Settle();
        Assert.NotNull(_machine.Storage.Status.Failure);
    }

    private void Write(ulong count)
    {
        for (ulong index = 1; index <= count; index++) _replica.Write(Entries(index, 1, bytes: EntryBytes));
        _machine.Settle();
    }

    private void Observe(DiskOperation operation)
    {
        if (operation.Path != s_second) return;
        if (operation.Kind == DiskOperationKind.Write) _unflushedBytes += operation.LengthBytes;
        if (operation.Kind != DiskOperationKind.Flush) return;
        _flushed.Add(_unflushedBytes / Part);
        _unflushedBytes = 0;
    }
}
