using System.Text.RegularExpressions;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Control;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Repair;

/// <summary>Nodes are lost while groups split, merge and move, and the remaining copies lag by different amounts.
/// <c>RECOVERY_SEEDS</c> sets the number of runs.</summary>
public sealed class RandomRecoveryTests
{
    private static readonly string[] Keys = [.. "#+3;CKS[cksz".Select(letter => $"{letter}")];

    public static TheoryData<int> Seeds => [.. Enumerable.Range(1,
        int.TryParse(Environment.GetEnvironmentVariable("RECOVERY_SEEDS"), out int count) ? count : 8)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void After_a_recovery_every_key_has_one_owner_and_its_versions_keep_growing(int seed)
    {
        var random = new Random(seed);
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = (ulong)seed, Nodes = 3 + (seed % 4), Groups = 4, Controller = new(), LogSegmentBytes = 64 << 10,
        });
        KvClient client = cluster.CreateClient(new KvClientOptions { Timeout = Seconds(20) });
        Dictionary<string, long> versions = Keys.ToDictionary(key => key, key => cluster.Write(client, key, "old"));
        cluster.RunFor(Seconds(3));
        NodeName[] shuffled = [.. cluster.Names.OrderBy(_ => random.Next())];
        NodeName[] lost = shuffled[..random.Next(2, shuffled.Length)];
        for (int round = random.Next(1, 5); round > 0; round--)
        {
            Reshape(cluster, random);
            if (random.Next(2) == 0) HoldBack(cluster, shuffled[^1], random);
            if (round == 1) break;
            cluster.RunFor(Seconds(1));
            foreach (string key in Keys) versions[key] = cluster.Write(client, key, "new");
        }
        cluster.Crash(lost);
        cluster.Network.Filter = null;

        string plan = RecoverWithCrashes(cluster, random, lost);
        cluster.Refill(lost);
        foreach (string key in Keys)
        {
            Assert.True(cluster.Get(client, key) is not null || HasNoCopy(plan, key), $"{key} is gone: {plan}");
            Assert.True(cluster.Write(client, key, "last") > versions[key], $"a version of {key} repeats: {plan}");
        }
        Assert.Equal(cluster.GroupIds(),
            cluster.Administer(new ListGroupsRequest()).Groups.Select(group => group.Descriptor.Group).Order());
        Assert.Equal(AdministrationStatus.Done, cluster.Complete(new SplitRequest(Bytes.Of("mm"))).Status);
    }

    private static bool HasNoCopy(string plan, string key) => Regex
        .Matches(plan, "No replica is left of (?:all|the) keys(?: from \"(.*?)\")?(?:(?: to)? below \"(.*?)\")?")
        .Any(range => KeyRange.Between(range.Groups[1].Value, range.Groups[2].Value).Contains(Bytes.Of(key)));

    /// <summary>Asks for a split or a merge, and runs until some moment in the middle of it.</summary>
    private static void Reshape(StoreCluster cluster, Random random)
    {
        GroupId[] groups = [.. cluster.Administer(new ListGroupsRequest()).Groups.Select(g => g.Descriptor.Group)];
        int left = random.Next(groups.Length - 1);
        cluster.Administer(groups.Length > 1 && random.Next(2) == 0
            ? new MergeGroupsRequest(groups[left], groups[left + 1])
            : new SplitRequest(Bytes.Of(Keys[random.Next(Keys.Length)])));
        TimeSpan end = cluster.Time.Now + Seconds(0.3);
        cluster.RunUntil(() => cluster.Time.Now >= end || cluster.Nodes.Values.SelectMany(node => node.Replicas)
            .Any(r => r.Group != GroupId.Meta && r.Core.LastEntry.Index > r.Core.CommitIndex), Seconds(1), "it begins");
        cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(12)));
    }

    /// <summary>Drops the messages to a node for about half of the groups.</summary>
    private static void HoldBack(StoreCluster cluster, NodeName node, Random random)
    {
        int groups = random.Next();
        cluster.Network.Filter ??= (from, to, frame) =>
        {
            if (to != node && from != node) return true;
            if (FrameReader.TryOpen(frame.Span, out _, out FrameReader reader) != FrameStatus.Ok) return true;
            while (reader.TryReadNext(out MessageAddress address, out _, out _))
                if (((groups >> (int)address.Group.Value) & 1) == 1) return false;
            return true;
        };
        // Restart the node, because the followers of a silent leader would not notice that it is cut off.
        cluster.CrashNode(node);
        cluster.StartNode(node);
    }

    private static string RecoverWithCrashes(StoreCluster cluster, Random random, NodeName[] lost)
    {
        if (cluster.Follow(new RecoverRequest(null)).Recovery is not { } plan)
        {
            foreach (NodeName node in lost) cluster.Administer(new ReplaceNodeRequest(node));
            foreach (NodeName node in lost)
                Assert.Equal(AdministrationStatus.Done, cluster.Complete(new ReplaceNodeRequest(node)).Status);
            return "no group lost its majority";
        }
        for (int steps = random.Next(4); steps > 0; steps--)
        {
            cluster.AskToRecover(new RecoverRequest(null, plan.Consent), steps);
            cluster.RunFor(TimeSpan.FromMilliseconds(random.Next(3)));
        }
        NodeName crashing = cluster.Nodes.Keys.ElementAt(random.Next(cluster.Nodes.Count));
        cluster.CrashNode(crashing);
        cluster.StartNode(crashing);
        cluster.RunFor(Seconds(1));
        if (cluster.Follow(new RecoverRequest(null)).Recovery is not null) cluster.Recover();
        return string.Join('\n', plan.Lines);
    }
}
