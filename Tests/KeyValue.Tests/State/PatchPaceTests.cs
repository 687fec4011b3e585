using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.State;

/// <summary>A follower with a slow engine catches up on a short log, whose patches build 80 MB of rows.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class PatchPaceTests
{
    private const int Copies = 400, ValueBytes = 200_000;

    private static readonly byte[] s_key = Bytes.Of("k");
    private static readonly GroupId s_child = new(2);
    private static readonly NodeName s_late = new("node-3");

    private readonly StoreCluster _cluster = StoreCluster.Start(new StoreClusterOptions
    {
        Engine = _ => StoreEngine.Disk,
        PerNode = options =>
            options.Name == s_late ? options with { Replica = new() { MemoryLimitBytes = 16 << 20 } } : options,
    });

    private readonly KvClient _client;
    private readonly byte[] _patch;
    private long _mostUnsavedBytes;

    public PatchPaceTests()
    {
        _client = _cluster.CreateClient();
        long version = _cluster.Run(() => _client.Transaction().Put(s_key, new byte[ValueBytes]).CommitAsync()).Versions[0];
        _patch = RowPatch.Copy(s_key, version, new byte[ValueBytes]);
        _cluster.CrashNode(s_late);
        _cluster.Put(_client, "a", "1");
    }

    [Fact]
    public void It_waits_for_its_checkpoints()
    {
        LogIndex before = _cluster.ReplicaOn(_cluster.Leader()).State.LastApplied.Index;
        Copy("h", Copies);
        Assert.True(_cluster.ReplicaOn(_cluster.Leader()).State.LastApplied.Index.Value - before.Value
            >= Copies * ValueBytes / (PatchJudge.MostBuiltBytes + ValueBytes));

        StartUntil(() => Late(First)?.State.KeyCount == Copies + 2, "the follower has caught up");
        Assert.InRange(_mostUnsavedBytes, 4 << 20, 32 << 20);
    }

    /// <summary>The parent can take no checkpoint until the new group has one.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void It_waits_for_a_group_that_its_log_splits_off(bool crashes)
    {
        const int Moved = Copies / 4;
        Copy("x", Moved);
        SplitClusterTests.Split(_cluster, First, "m", s_child);
        Copy("h", Copies - Moved);

        StartUntil(() => Late(First)?.Snapshots is { Taking: { IsOutrun: true, IsUnderWay: false } } parent
            && parent.SplitOff.NeedAppliedEntries(), "the parent waits for the new group");
        if (crashes) _cluster.CrashNode(s_late);
        StartUntil(() => (Late(First)?.State.KeyCount, Late(s_child)?.State.KeyCount) == (Copies - Moved + 2, Moved), "both have caught up");
        Assert.InRange(_mostUnsavedBytes, 4 << 20, 32 << 20);
        foreach (GroupId group in new[] { First, s_child })
        {
            Replica leader = _cluster.ReplicaOn(_cluster.Leader(group), group);
            _cluster.RunUntil(() => Late(group)!.State.LastApplied == leader.State.LastApplied, Seconds(5), "the last entry is applied");
            Assert.Equal(leader.State.Digest(), Late(group)!.State.Digest());
        }
    }

    private Replica? Late(GroupId group) => _cluster.Nodes.GetValueOrDefault(s_late)?.Find(group);

    private void Copy(string prefix, int count) => _cluster.Run(() => Tasks.AwaitAllAsync([.. Enumerable.Range(0, count).Select(copy =>
        _client.Transaction().Add(new(Bytes.Of($"{prefix}{copy}"), _patch) { IsPatch = true }).CommitAsync())]));

    /// <summary>Starts the follower unless it runs, and notes its memory until a condition holds.</summary>
    private void StartUntil(Func<bool> condition, string what)
    {
        _cluster.EngineOf(s_late).Latency = () => Task.Delay(Seconds(0.05), _cluster.Time);
        if (!_cluster.Nodes.ContainsKey(s_late)) _cluster.StartNode(s_late);
        _cluster.RunUntil(() =>
        {
            _mostUnsavedBytes = Math.Max(_mostUnsavedBytes, Late(First)?.UnsavedBytes ?? 0);
            return condition();
        }, Seconds(60), what);
    }
}
