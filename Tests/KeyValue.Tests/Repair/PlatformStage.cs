using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Testing;

using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A cluster that repairs itself after the default waits, with a key in each group.</summary>
internal sealed class PlatformStage
{
    private static readonly string[] Keys = ["#", "A", "[", "z"];

    public PlatformStage(int nodes, SelfRepairOptions? repair = null, FaultPoints faults = default, ulong seed = 1,
        ILogger? logger = null)
    {
        Cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Nodes = nodes,
            Groups = Keys.Length,
            Controller = new ControllerOptions { SelfRepair = repair ?? new() },
            Faults = faults,
            Logger = logger ?? NullLogger.Instance,
        });
        KvClient client = Cluster.CreateClient();
        foreach (string key in Keys) Cluster.Put(client, key, "kept");
        Cluster.RunFor(Seconds(8));
    }

    public StoreCluster Cluster { get; }

    public GroupDescriptor[] Groups => [.. Cluster.GroupIds().Append(GroupId.Meta).Select(Cluster.DescriptorOf)];

    public bool IsWhole => Groups.All(group => group.Replicas.Count == 3
        && group.Replicas.All(replica => replica.Role == ReplicaRole.Voter && Cluster.IsFormed(replica.Node)));

    public static NodeName NodeAt(int number) => new($"node-{number}");

    /// <summary>Signals the nodes at once, and ends each as soon as it agrees.</summary>
    /// <returns>What each of them says that it leaves behind.</returns>
    public string?[] Stop(params NodeName[] names) => Stop(Seconds(12), names);

    public string?[] Stop(TimeSpan limit, params NodeName[] names)
    {
        Running<string?>[] stops = Array.ConvertAll(names, name => Cluster.BeginStop(name, limit));
        Cluster.RunUntil(() =>
        {
            foreach ((NodeName name, Running<string?> stop) in names.Zip(stops))
                if (stop.HasEnded) Cluster.CrashNode(name, CrashLoss.Nothing);
            return stops.All(stop => stop.HasEnded);
        }, limit + Seconds(1), "the nodes have stopped");
        return Array.ConvertAll(stops, stop => stop.Result);
    }

    /// <summary>Starts a node with an empty disk under an old or a new name, and waits until it is ready.</summary>
    public void StartEmpty(NodeName name)
    {
        if (Cluster.Disks.ContainsKey(name))
        {
            Cluster.LoseDisk(name);
            Cluster.StartNode(name);
        }
        else Cluster.StartJoiningNode(name);
        Cluster.RunUntil(() => Cluster.IsReady(name), Seconds(30), $"{name} is ready");
    }

    /// <summary>Replaces the third of three nodes by node-4, restarts all just after it has joined, and waits until it is ready.</summary>
    public void RestartAllDuringRefill()
    {
        Cluster.CrashNode(NodeAt(3));
        Cluster.StartJoiningNode(NodeAt(4));
        Cluster.RunUntil(
            () => Cluster.IsFormed(NodeAt(4)) && Cluster.Nodes[NodeAt(4)].Formation.FirstNewGroup is not null,
            Seconds(30), "node-4 has joined");
        Cluster.RunFor(Seconds(0.2));
        NodeName[] running = [NodeAt(1), NodeAt(2), NodeAt(4)];
        foreach (NodeName name in running) Cluster.CrashNode(name);
        foreach (NodeName name in running) Cluster.StartNode(name);
        Cluster.RunUntil(() => Cluster.IsReady(NodeAt(4)), Seconds(60), "node-4 is ready");
    }

    public void RequireMajorities() => Assert.All(Groups, group => Assert.True(
        2 * group.Replicas.Count(replica => replica.Role != ReplicaRole.Learner && Cluster.IsFormed(replica.Node))
            > group.Replicas.Count(replica => replica.Role != ReplicaRole.Learner), $"{group} has lost its majority"));

    public void RequireData()
    {
        KvClient client = Cluster.CreateClient();
        Assert.All(Keys, key => Assert.Equal("kept", Cluster.Get(client, key)));
    }

    public NodeState StateOf(NodeName name) =>
        Cluster.Administer(new ListNodesRequest()).Nodes.Single(node => node.Name == name).State;
}
