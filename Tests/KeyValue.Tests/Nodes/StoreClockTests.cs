using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.KeyValue.Tests.Nodes;

public sealed class StoreClockTests
{
    /// <summary>
    /// The reference is Linux's <c>/proc/uptime</c>, which includes time spent suspended and has a resolution of 10 ms.
    /// </summary>
    [LinuxFact]
    public void The_clock_shows_the_time_since_boot_including_sleep()
    {
        double before = ReadUptime();
        double shown = StoreClock.Instance.GetElapsedTime(0).TotalSeconds;
        double after = ReadUptime();
        Assert.InRange(shown, before, after + 0.011);
    }

    [Fact]
    public void The_clock_never_goes_back()
    {
        long last = StoreClock.Instance.GetTimestamp();
        for (int i = 0; i < 100_000; i++)
        {
            long now = StoreClock.Instance.GetTimestamp();
            Assert.True(now >= last, $"{now} after {last}");
            last = now;
        }
    }

    /// <summary>Leases are safe only if every host uses a clock that keeps running while the machine sleeps.</summary>
    [Fact]
    public void No_node_runs_on_the_systems_clock_which_stands_still_while_the_machine_sleeps()
    {
        Assert.Same(StoreClock.Instance, OptionsWith(TimeProvider.System).Time);
        Assert.Same(StoreClock.Instance, (OptionsWith(new VirtualTime()) with { Time = TimeProvider.System }).Time);
        var time = new VirtualTime();
        Assert.Same(time, OptionsWith(time).Time);
    }

    private static double ReadUptime() =>
        double.Parse(File.ReadAllText("/proc/uptime").Split(' ')[0], CultureInfo.InvariantCulture);

    private static StoreNodeOptions OptionsWith(TimeProvider time) => new()
    {
        Name = new NodeName("node-1"),
        Nodes = [new NodeName("node-1")],
        Time = time,
        Scheduler = TaskScheduler.Default,
        Seed = 1,
        Logger = NullLogger.Instance,
    };
}
