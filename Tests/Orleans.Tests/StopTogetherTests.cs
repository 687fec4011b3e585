using System.Diagnostics;
using Orleans.Raft.Processes;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Stops all silo processes at the same time.</summary>
public sealed class StopTogetherTests : IDisposable
{
    /// <summary>
    /// How many seconds a stopping silo may wait for others to take over its leadership. A silo that does not wait
    /// stops well within this time.
    /// </summary>
    private const int StopWithin = 40;

    private readonly string _directory = Directory.CreateTempSubdirectory("together-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Silos_that_are_stopped_together_do_not_wait_for_each_other()
    {
        using var silos = new SiloCluster(_directory, "--stop-within", $"{StopWithin}");
        silos.StartMissing();
        await silos.ReadyAsync();
        long start = Stopwatch.GetTimestamp();
        int[] codes = await Task.WhenAll(Enumerable.Range(0, SiloCluster.Count).Select(silos.TerminateAsync));
        Assert.InRange(Stopwatch.GetElapsedTime(start), TimeSpan.Zero, TimeSpan.FromSeconds(StopWithin));
        Assert.All(codes, code => Assert.Equal(0, code));
        foreach (string log in Directory.GetFiles(_directory, "*.log"))
            Assert.DoesNotContain("still leads", await File.ReadAllTextAsync(log), StringComparison.Ordinal);
    }
}
