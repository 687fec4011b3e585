using Orleans.Raft.Core;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>A simulated cluster of one group whose nodes keep their rows on disk.</summary>
internal sealed class EngineStage
{
    public EngineStage(int nodes, FaultPoints faults = default, StoreEngine engine = StoreEngine.Disk,
        Func<StoreClusterOptions, StoreClusterOptions>? change = null)
    {
        Engine = engine;
        var options = new StoreClusterOptions { Nodes = nodes, Faults = faults, Engine = _ => Engine };
        Cluster = StoreCluster.Start(change?.Invoke(options) ?? options);
        Client = Cluster.CreateClient();
    }

    /// <summary>The setting with which nodes start from now on.</summary>
    public StoreEngine? Engine { get; set; }

    public StoreCluster Cluster { get; }

    public KvClient Client { get; }

    public NodeName FirstNode => Cluster.Names[0];

    public SimulatedRowEngine EngineOn(NodeName node) => Cluster.EngineOf(node).Opened!;

    public void Put(string key, string value) => Cluster.Put(Client, key, value);

    public void BeginCheckpoint(NodeName node) => Assert.True(
        Cluster.Run(() => Cluster.ReplicaOn(node).AskAsync<bool>(replica => replica.Snapshots.Taking.TryTake())));

    public void Checkpoint(NodeName node)
    {
        BeginCheckpoint(node);
        WaitForCheckpoint(node);
    }

    /// <summary>Takes a checkpoint and drops the log up to it, so that a follower that is away needs a snapshot.</summary>
    public void CutLog(NodeName leader)
    {
        Checkpoint(leader);
        Cluster.Run(() => Cluster.ReplicaOn(leader).AskAsync<bool>(replica =>
        {
            replica.Core.Compact(replica.Storage.Snapshot!.Last.Index);
            return true;
        }));
    }

    public void WaitForCheckpoint(NodeName node) => Cluster.RunUntil(
        () => !Cluster.ReplicaOn(node).Snapshots.Taking.IsUnderWay, Seconds(20), "the checkpoint has ended");

    /// <summary>Cuts a node's power, starts it again, and requires that its replica works.</summary>
    public void Restart(NodeName node, CrashLoss loss = CrashLoss.Everything)
    {
        Cluster.CrashNode(node, loss);
        // A node that could not start is down already, but its disk is still without power.
        Cluster.Disks[node].Crash(loss);
        Cluster.StartNode(node);
        Cluster.RunUntil(() => Cluster.StartFailure.Count > 0 || Cluster.Nodes.GetValueOrDefault(node)?.Find(First)
            is { Leader: not null } or { StopReason: not null }, Seconds(30), "the replica is back");
        Assert.Empty(Cluster.StartFailure);
        string? reason = Cluster.ReplicaOn(node).StopReason;
        Assert.True(reason is null, reason);
    }
}
