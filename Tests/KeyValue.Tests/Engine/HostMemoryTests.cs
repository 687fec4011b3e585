using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests;

/// <summary>What a node with rows on disk does with the memory of a large host. Its logs are scaled down.</summary>
public sealed class HostMemoryTests
{
    private const long MiB = 1 << 20, GiB = 1 << 30;
    private const int ValueBytes = 10_000;

    private static readonly NodeName s_node = new("node-1");
    private static readonly byte[] s_source = Bytes.Of("source");

    private readonly FakeHeap _heap = new() { LimitBytes = 24 * GiB };
    private readonly MemoryPool _pool;
    private StoreCluster _cluster = null!;
    private KvClient _client = null!;
    private byte[] _patch = [];

    public HostMemoryTests() => _pool = new MemoryPool(_heap);

    private Replica Replica => _cluster.ReplicaOn(s_node);

    private MemoryGuard Guard => _cluster.Nodes[s_node].Space.Memory;

    [Theory]
    [InlineData(128, 1, 48)]
    [InlineData(768, 1, 192)]
    [InlineData(2048, 1, 256)]
    [InlineData(24_576, 1, 3072)]
    [InlineData(3072, 3, 256)]
    [InlineData(24_576, 3, 1024)]
    public void The_default_grows_with_the_heap_and_a_setting_wins(long heapMiB, int nodes, long nodeMiB)
    {
        Assert.Equal(nodeMiB * MiB, MemoryShares.OnDisk(new(), heapMiB * MiB, nodes).BoundBytes);
        var set = MemoryShares.OnDisk(new() { MemoryLimitBytes = 240 * MiB }, heapMiB * MiB, nodes);
        Assert.Equal((240 * MiB / nodes, 0, 0), (set.BoundBytes, set.ChangedRowBytes, set.PatchBytes));
    }

    [Theory]
    [InlineData(768, 768, 192, 48, 48, 80, 24, 0)]
    [InlineData(768, 96, 96, 24, 24, 40, 12, 0)]
    [InlineData(768, 0, 48, 12, 12, 20, 6, 0)]
    [InlineData(24_576, 24_576, 3072, 768, 256, 1280, 128, 704)]
    [InlineData(24_576, 0, 64, 16, 16, 26, 8, 0)]
    [InlineData(131_072, 131_072, 16_384, 2048, 256, 3413, 128, 4032)]
    public void The_shares_follow_the_memory_that_the_application_leaves(
        long heapMiB, long freeMiB, long bound, long pool, long logs, long wait, long watches, long patches)
    {
        var shares = MemoryShares.OnDisk(new(), heapMiB * MiB, nodes: 1, freeMiB * MiB);
        long[] bytes = [shares.BoundBytes, shares.PoolBytes, shares.LogBytes, shares.WaitBytes, shares.WatchBytes,
            shares.PatchBytes];
        Assert.Equal([bound, pool, logs, wait, watches, patches], bytes.Select(each => each / MiB));
    }

    [Fact]
    public void All_parts_fit_into_the_bound()
    {
        for (long bound = 16 * MiB; bound < 64 * GiB; bound += bound / 16)
        {
            var shares = MemoryShares.OnDisk(new() { MemoryLimitBytes = bound }, heapBytes: null, nodes: 1);
            long taken = shares.PatchBytes + shares.WatchBytes;
            (long rows, long blocks) = shares.CacheBytes(taken, diskBytes: GiB);
            long written = shares.WaitBytes + shares.RequestBytes + shares.WriteBufferBytes;
            Assert.InRange(rows + blocks + taken + written, 0, bound);
        }
    }

    [Theory]
    [InlineData(null, 0, 3072)]
    [InlineData(500L, 0, 500)]
    [InlineData(null, 17_408, 1024)]
    public void The_status_shows_the_limit_that_is_in_force(long? setMiB, long applicationMiB, long limitMiB)
    {
        Start(limitBytes: setMiB * MiB);
        _heap.LastFullCollection = (1, applicationMiB * MiB);
        _cluster.RunFor(Seconds(2));
        NodeHealth health = _cluster.Nodes[s_node].GetStatus().Health!;
        // The store's own rows are part of the live heap, but not of what the application uses.
        Assert.InRange(health.MemoryLimitBytes!.Value / MiB, limitMiB, limitMiB + (applicationMiB > 0 ? 2 : 0));
        Assert.InRange(health.MemoryRoomBytes!.Value, limitMiB * MiB / 2, limitMiB * MiB);
    }

    [Fact]
    public void The_default_limit_rises_before_it_would_refuse_writes_and_a_setting_does_not()
    {
        MemoryUse[] use = [new(300 * MiB, 0, LargestBytes: 0, 0, 0, IsOnDisk: true)];
        var usual = new MemoryBudget(use, new(), 2 * GiB, othersBytes: 0);
        Assert.Equal((728 * MiB, 364 * MiB), (usual.LimitBytes, usual.RoomBytes));
        var set = new MemoryBudget(use, new() { MemoryLimitBytes = 256 * MiB }, 2 * GiB, othersBytes: 0);
        Assert.Equal((256 * MiB, -108 * MiB), (set.LimitBytes, set.RoomBytes));
    }

    [Theory]
    [InlineData(null, 0, 264)]
    [InlineData(null, 384, 72)]
    [InlineData(128L, 0, 96)]
    public void A_copy_may_borrow_from_half_of_the_free_heap(long? setMiB, long applicationMiB, long roomMiB)
    {
        var budget = new MemoryBudget([new(0, 0, 0, 0, 0, IsOnDisk: true)], new() { MemoryLimitBytes = setMiB * MiB },
            768 * MiB, applicationMiB * MiB);
        Assert.Equal(roomMiB * MiB, budget.LoanRoomBytes);
    }

    [Fact]
    public void A_limit_above_the_memory_of_the_machine_is_refused()
    {
        Assert.Null(_pool.FindProblem(new() { MemoryLimitBytes = _heap.MachineBytes }));
        var cluster = new StoreCluster(new StoreClusterOptions
        {
            Nodes = 1,
            Replica = new() { MemoryLimitBytes = _heap.MachineBytes + 1 },
            PerNode = options => options with { Memory = _pool },
        });
        cluster.StartNode(s_node);
        cluster.RunUntil(() => cluster.StartFailure.ContainsKey(s_node), Seconds(5), "the start fails");
        Assert.Contains("Lower it, leave it out", cluster.StartFailure[s_node].Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(3072, 0, 1)]
    [InlineData(3, 10, 30)]
    public void With_much_memory_a_row_is_saved_once_for_many_changes(long limitMiB, int least, int most)
    {
        Start(limitBytes: limitMiB * MiB);
        HashSet<EntryId?> checkpoints = [];
        for (int i = 0; i < 1000; i++)
        {
            Patch(i % 100);
            checkpoints.Add(Replica.Storage.Snapshot?.Last);
        }
        Assert.InRange(checkpoints.Count - 1, least, most);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(1000)]
    public void What_a_restart_replays_is_bounded_by_the_log_and_by_the_changed_rows(int rows)
    {
        Start();
        for (int i = 0; i < 8000; i++)
        {
            Patch(i % rows);
            ulong entries = Replica.State.LastApplied.Index.Value - Replica.Storage.Snapshot!.Last.Index.Value;
            Assert.InRange(entries, 0ul, 5000ul);
            Assert.InRange(Replica.UnsavedBytes!.Value, 0, 5 * MiB / 2);
        }
        string[] before = Versions();
        _cluster.CrashNode(s_node);
        _cluster.StartNode(s_node);
        Assert.Equal(before, Versions());

        string[] Versions() => [.. Enumerable.Range(0, rows).Select(row =>
            $"{_cluster.Run(() => _client.ReadAsync($"row-{row}"))!.Version}")];
    }

    /// <summary>Writes wait, and do not fail, even if the application seems to leave no memory at all.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(-100)]
    public void The_application_gets_its_memory_back_and_writes_continue_during_the_large_checkpoint(long freeMiB)
    {
        const int Rows = 180;
        Start(limitBytes: 24 * MiB);
        for (int i = 0; i < Rows; i++) Patch(i);
        _cluster.RunFor(Seconds(2));
        Assert.InRange(Replica.UnsavedBytes!.Value, Rows * ValueBytes, 2 * MiB);

        var slowEngine = new TaskCompletionSource();
        _cluster.EngineOf(s_node).Latency = () => slowEngine.Task;
        _heap.LastFullCollection = (1, (18 * GiB) - (freeMiB * MiB));
        _cluster.RunUntil(() => Replica.Snapshots.Taking.IsUnderWay, Seconds(2), "the checkpoint has begun");
        for (int i = 0; i < Rows; i++) Patch(i);
        _cluster.RunFor(Seconds(1));
        Assert.Equal((SpaceState.Enough, MiB / 2), (Guard.State, Guard.ChangedRowBytes));

        // A replica that has many entries to apply at once must not wait either.
        Assert.InRange(Replica.UnsavedBytes!.Value, 3 * MiB, Guard.UnsavedLimitBytes + Guard.LogLimitBytes);

        // Writes that keep outrunning the checkpoints must wait after all.
        _cluster.RunUntil(() => Guard.AreWritesAhead, Seconds(40), "writes wait");
        slowEngine.SetResult();
        _cluster.RunUntil(() => Replica.UnsavedBytes < MiB && !Guard.AreWritesAhead, Seconds(5), "the rows are saved");
    }

    [Fact]
    public void The_application_gets_the_memory_for_patches_back()
    {
        var borrower = new Borrower();
        _pool.LendTo(borrower, new());
        Start();
        Assert.Equal(704 * MiB, borrower.Limit);
        _heap.LastFullCollection = (1, (18 * GiB) - (40 * MiB));
        _cluster.RunFor(Seconds(2));
        Assert.Equal((SpaceState.Enough, 0), (Guard.State, borrower.Limit));
    }

    [Theory]
    [InlineData(64 << 10, true)]
    [InlineData(16 << 20, false)]
    public void The_status_says_when_most_reads_miss_the_cache(long cacheBytes, bool misses)
    {
        Start(cacheBytes);
        ReadOnlyMemory<byte>[] keys =
            [.. Enumerable.Range(0, 2000).Select(i => (ReadOnlyMemory<byte>)Bytes.Of($"k{i}"))];
        _cluster.Run(() => _client.BatchAsync([.. keys.Select(key => new WriteOperation(key, new byte[400]))]));
        Checkpoint();
        _cluster.RunFor(Seconds(31));
        for (int round = 0; round < 5; round++)
            foreach (ReadOnlyMemory<byte>[] some in keys.Chunk(10)) _cluster.Run(() => _client.GetManyAsync(some));
        _cluster.RunFor(Seconds(30));
        Assert.Matches(misses ? @"^\d+ % of its reads miss the cache; raise MemoryLimit, .* 3072 MiB" : "^$", Notice());
        _cluster.RunFor(Seconds(31));
        Assert.Equal("", Notice());

        string Notice() => _cluster.Nodes[s_node].GetStatus().Health!.Notice ?? "";
    }

    [Fact]
    public void A_missing_key_needs_a_worker_only_if_the_filters_do_not_exclude_it()
    {
        const int Keys = 400;
        Start();
        EngineAccess engine = _cluster.Nodes[s_node].States.Engine!;
        long before = engine.Misses;
        for (int i = 0; i < Keys; i++) Assert.Null(_cluster.Get(_client, $"missing-{i}"));
        Assert.InRange(engine.Misses - before, Keys / 8, Keys * 3 / 8);
        Assert.Equal(0, engine.Unfetched);
    }

    private void Start(long? cacheBytes = null, long? limitBytes = null)
    {
        _cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Nodes = 1,
            Engine = _ => StoreEngine.Disk,
            RowCacheBytes = cacheBytes,
            Replica = new() { NodeLogBytes = MiB, SnapshotLogBytes = MiB / 4, MemoryLimitBytes = limitBytes },
            PerNode = options => options with { Memory = _pool },
        });
        _client = _cluster.CreateClient();
        byte[] value = new byte[ValueBytes];
        long version = _cluster.Run(() => _client.Transaction().Put(s_source, value).CommitAsync()).Versions[0];
        _patch = RowPatch.Copy(s_source, version, value);
        Checkpoint();
    }

    private void Checkpoint()
    {
        _cluster.RunFor(Seconds(1));
        _cluster.Run(() => Replica.AskAsync<bool>(static asked => asked.Snapshots.Taking.TryTake()));
        _cluster.RunFor(Seconds(1));
    }

    /// <summary>An entry of a few bytes changes a whole row.</summary>
    private void Patch(int row) => Assert.True(_cluster.Run(() => _client.CommitAsync(_client.Now + Seconds(5), [],
        [new WriteOperation(Bytes.Of($"row-{row}"), _patch) { IsPatch = true }], default)).Committed);

    private sealed class Borrower : IMemoryBorrower
    {
        public long Limit { get; private set; }

        public long BorrowedBytes => 0;

        public void LimitBorrowing(long bytes) => Limit = bytes;
    }
}
