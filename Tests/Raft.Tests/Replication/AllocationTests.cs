using Orleans.Raft.Testing;

namespace Orleans.Raft.Core.Tests;

public sealed class AllocationTests
{
    [Theory]
    [InlineData(64)]
    [InlineData(256)]
    public void Replication_allocates_little_more_per_entry_than_one_LogEntry_in_each_log(int batch)
    {
        // Each of the three logs stores one LogEntry per entry. All other allocations are per message or per write.
        const int Logs = 3;
        CoreThroughputResult result = CoreThroughput.Measure(entries: 50_000, batch, payloadBytes: 256);
        int place = System.Runtime.CompilerServices.Unsafe.SizeOf<LogEntry>();
        const double PerTurn = 3_000;
        double bound = (Logs * place * 1.35) + (PerTurn / batch);
        Assert.True(result.Entries >= 50_000);
        Assert.True(result.BytesPerEntry < bound,
            $"{result.BytesPerEntry:F1} bytes per entry, expected below {bound:F1}");
    }
}
