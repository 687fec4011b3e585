using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Repair;

/// <summary>Recoveries with a replica that has stopped at the patch of a damaged row.</summary>
public sealed class DamagedSurvivorTests
{
    [Theory]
    [InlineData(StoreEngine.Disk, false)]
    [InlineData(StoreEngine.Disk, true)]
    [InlineData(StoreEngine.Memory, false)]
    public void The_last_replica_continues_only_once_its_damaged_row_is_given_up(StoreEngine engine, bool restarts)
    {
        (StoreCluster cluster, KvClient client, NodeName damaged) = StopOneReplica(engine);
        Assert.Matches("row \"k\" is damaged.*'recover all'", cluster.ReplicaOn(damaged).Status.Reason);
        NodeName[] lost = [.. cluster.Names.Where(node => node != damaged)];
        cluster.Crash(lost);
        if (restarts)
        {
            cluster.CrashNode(damaged);
            cluster.StartNode(damaged);
        }

        RecoveryPlan plan = cluster.Plan();
        Assert.Matches($"g1 goes on from {damaged}.*Its row \"k\" is damaged. ALL later writes", string.Concat(plan.Lines));
        Assert.DoesNotContain("is not used", string.Concat(plan.Lines));
        RecoverRequest accepting = new(null, plan.Consent), mistaken = accepting.GiveUp("a"u8);
        Assert.All([cluster.Follow(accepting), cluster.Follow(mistaken)], answer =>
        {
            Assert.Equal(AdministrationStatus.Refused, answer.Status);
            Assert.EndsWith("--give-up \"k\"", answer.Text);
        });
        Assert.Equal(plan.Lines, cluster.Plan().Lines);

        Assert.Equal(AdministrationStatus.Done, cluster.Follow(mistaken.GiveUp("k"u8)).Status);
        Assert.Null(cluster.Get(client, "k"));
        cluster.Refill(lost);
        cluster.CrashNode(damaged);
        Assert.Equal(("kept", null, null), (cluster.Get(client, "a"), cluster.Get(client, "k"), cluster.Get(client, "h")));
    }

    [Fact]
    public void It_makes_no_majority_and_a_sound_copy_is_used_instead()
    {
        (StoreCluster cluster, KvClient client, NodeName damaged) = StopOneReplica(StoreEngine.Disk);
        cluster.CrashNode(cluster.Names.First(node => node != damaged));

        Assert.Contains($"The replica on {damaged} has failed and is not used", cluster.Recover());
        Assert.Equal(("sound", "sound"), (cluster.Get(client, "k"), cluster.Get(client, "h")));
    }

    private static (StoreCluster Cluster, KvClient Client, NodeName Damaged) StopOneReplica(StoreEngine engine)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new(), Engine = _ => engine });
        KvClient client = cluster.CreateClient();
        cluster.Put(client, "a", "kept");
        long version = cluster.Write(client, "k", "sound");
        cluster.RunFor(Seconds(0.5));
        NodeName damaged = cluster.Names.First(node => node != cluster.Leader());
        Replica replica = cluster.ReplicaOn(damaged);
        replica.State.Rows.Set(ColumnFamily.Default, "k"u8, "wrong"u8, new RowHeader((ulong)version));
        replica.Post(new ContinuationInput(static own => own.Snapshots.Taking.Take()));
        cluster.RunFor(Seconds(0.5));
        cluster.Begin(() => client.Transaction().Add(new(Bytes.Of("h"), RowPatch.Copy("k"u8, version, "sound"u8)) { IsPatch = true }).CommitAsync());
        cluster.RunUntil(() => replica.StopReason is not null, Seconds(5), "the replica stops");
        return (cluster, client, damaged);
    }
}
