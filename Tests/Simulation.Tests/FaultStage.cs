using Orleans.Raft.Core;
using Orleans.Raft.Simulator;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulation.Tests;

/// <summary>A cluster without clients, in which a test injects single faults while the invariants are
/// checked.</summary>
internal sealed class FaultStage
{
    private readonly List<string> _violations = [];
    private readonly InvariantChecker _invariants;

    public FaultStage(StoreClusterOptions options, params IReadOnlyList<Fault> faults)
    {
        Cluster = new StoreCluster(options);
        var trace = new SimulationTrace(Cluster.Time, Events.Add);
        _invariants = new InvariantChecker(Cluster, options.Groups, trace, _violations.Add);
        Faults = new FaultInjector(Cluster, new FaultSchedule(FaultMix.Calm, faults, AllowsLeases: true), trace,
            _invariants, new Workload(options.Groups, firstGroup: 0, callers: 1), new ClientProcesses(Cluster),
            _violations.Add, diskLatency: TimeSpan.Zero);
        Cluster.Network.Sent = (from, _, frame) => Simulator.Simulation.ReadMessages(frame,
            (address, message) => _invariants.NoteSent(from, address, message));
        foreach (NodeName name in Cluster.Names) Cluster.StartNode(name);
        RunUntil(Cluster.AllGroupsHaveLeaders, 30, "every group has a leader");
    }

    public StoreCluster Cluster { get; }

    public FaultInjector Faults { get; }

    /// <summary>The events, as the simulator prints them.</summary>
    public List<string> Events { get; } = [];

    /// <summary>Advances time until a condition holds. Fails on a timeout or a violated invariant.</summary>
    public void RunUntil(Func<bool> condition, double seconds, string what)
    {
        TimeSpan end = Cluster.Time.Now + TimeSpan.FromSeconds(seconds);
        while (!condition())
        {
            Assert.True(Cluster.Time.Now < end, $"after {seconds} s it still does not hold that {what}: "
                + $"{Faults.DescribeOpen()}\n{string.Join('\n', Events)}");
            Simulator.Simulation.Step(Cluster, _invariants, Faults, end);
            Assert.Empty(_violations);
        }
        Look();
    }

    /// <summary>Fails if an invariant is violated.</summary>
    public void Look()
    {
        _invariants.Check();
        Assert.Empty(_violations);
    }
}
