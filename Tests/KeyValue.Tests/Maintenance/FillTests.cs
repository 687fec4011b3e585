using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.Node;
using Orleans.Raft.Storage;
using Orleans.Raft.Testing;

using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>A restore in which every replica builds its rows from the backup.</summary>
public sealed class FillTests
{
    private static readonly BackupRow[] Rows =
    [
        .. from letter in "Amz"
           from number in Enumerable.Range(10, 30)
           from family in Enum.GetValues<ColumnFamily>()
           where family == ColumnFamily.Default || number % 3 == 0
           select new BackupRow(family, Bytes.Of($"{letter}{number}"), new byte[100 + number], number, number % 7 == 0 ? 9_000_000 : 0),
    ];

    private readonly ListedBackups _backups = new();
    private readonly FaultPoints _faults;
    private StoreCluster _cluster = null!;
    private IStoreConnection? _connection;
    private byte[] _storedUntil = [];

    public FillTests()
    {
    }

    internal FillTests(FaultPoints faults) => _faults = faults;

    [Theory]
    [InlineData(StoreEngine.Disk)]
    [InlineData(StoreEngine.Memory)]
    public void No_row_passes_the_log_and_each_node_reads_the_backup_once(StoreEngine engineOfOne)
    {
        Start(change: options => options with { Engine = node => node.Value.EndsWith('1') ? engineOfOne : StoreEngine.Disk });
        long sentBytes = 0;
        _cluster.Network.Observed = (_, _, frame) => sentBytes +=
            Replication.SnapshotTransferTests.Find<AppendEntries>(frame)?.Entries.ToArray().Sum(entry => entry.Payload.Length) ?? 0;
        Restore();
        Assert.InRange(sentBytes, 1, Rows.Sum(row => row.Value.Length) / 4);
        Assert.Equal(3, _backups.Openings);
        Assert.True(_cluster.EngineOf(_cluster.Names[2]).Files > 2);
        RequireRestored();
    }

    [Fact]
    public void Large_groups_are_split_first_and_a_small_rest_stays_with_the_last_part()
    {
        Start(change: options => options with { Groups = 1, Controller = new ControllerOptions() });
        Restore(partBytes: 6000);
        KvClient client = _cluster.CreateClient();
        _cluster.Get(client, "A10");
        Assert.Equal(3, client.Ranges!.Groups.Count);
        RequireRestored();
    }

    [Fact]
    public void A_refused_split_is_asked_for_again_before_its_group_is_filled()
    {
        Start(change: options => options with { Groups = 1, Controller = new ControllerOptions() });
        var connection = new WrappedConnection(_cluster);
        connection.Handle = (_, call) =>
        {
            if (connection.Requests[^1].Kind != RequestKind.Administer) return call();
            connection.Handle = null;
            return Task.FromResult(new GroupReply(GroupReplyStatus.Answered,
                AdministrationCodec.Encode(new AdministrationAnswer(AdministrationStatus.Refused, "busy"))));
        };
        _connection = connection;
        Restore(partBytes: 6000);
        KvClient client = _cluster.CreateClient();
        _cluster.Get(client, "A10");
        Assert.Null(connection.Handle);
        Assert.Equal(3, client.Ranges!.Groups.Count);
        RequireRestored();
    }

    [Fact]
    public void A_replica_that_fails_to_read_the_backup_twice_is_not_replaced()
    {
        Start(change: options => options with { Groups = 1, Controller = new ControllerOptions() });
        (NodeName unlucky, int failures) = (_cluster.Followers()[0], 0);
        ReplicaId before = _cluster.ReplicaOn(unlucky).Id;
        _backups.CopyOf = (node, backup) => node == unlucky && failures++ < 2 ? null : backup;
        Restore();
        _cluster.RunFor(Seconds(30));
        Assert.Equal(before, _cluster.ReplicaOn(unlucky).Id);
        RequireRestored();
    }

    [Fact]
    public void Rows_that_exist_stay_and_restored_rows_live_for_their_remaining_time()
    {
        Start();
        KvClient client = _cluster.CreateClient();
        _cluster.Put(client, "A", "new");
        _cluster.Put(client, "C", "new");
        _cluster.RunFor(Seconds(30));
        Restore([Row("A"), Row("B") with { TimeToLiveMilliseconds = 10_000 }, Row("D"), Row("~orleans/locks/a")]);
        _cluster.RunFor(Seconds(8));
        _cluster.Require(_cluster.TakeImage(), "A=new B=old C=new D=old");
        _cluster.RunFor(Seconds(3));
        _cluster.Require(_cluster.TakeImage(), "A=new C=new D=old");

        static BackupRow Row(string key) => new(ColumnFamily.Default, Bytes.Of(key), Bytes.Of("old"), 7, 0);
    }

    [Fact]
    public void A_restore_that_has_ended_survives_a_power_failure_without_its_backup()
    {
        Start();
        foreach (NodeName node in _cluster.Names)
            _cluster.EngineOf(node).Latency = () => _cluster.Time.AfterAsync(Seconds(0.2));
        Restore();
        _backups.CopyOf = (_, _) => null;
        foreach (NodeName node in _cluster.Names) _cluster.CrashNode(node, CrashLoss.Everything);
        int openings = _backups.Openings;
        foreach (NodeName node in _cluster.Names) _cluster.StartNode(node);
        _cluster.RunFor(Seconds(10));
        Assert.True(_backups.Openings == openings, "a replica still needs the backup");
        RequireRestored();
    }

    [Fact]
    public void A_replica_with_another_copy_of_the_backup_is_replaced()
    {
        Start(change: options => options with { Controller = new ControllerOptions() });
        NodeName odd = _cluster.Leader();
        _backups.CopyOf = (node, backup) => node != odd ? backup
            : backup with { Content = [.. Rows.Select(row => row with { Value = Enumerable.Repeat((byte)1, row.Value.Length).ToArray() })] };
        Restore();
        _cluster.RunFor(Seconds(30));
        Assert.True(_cluster.ReplicaOn(odd).Id.Value > 3, "a replica has kept other rows");
        RequireRestored();
    }

    [Fact]
    public void A_node_that_was_down_and_has_no_backup_gets_snapshots()
    {
        Start(change: options => options with { Controller = new ControllerOptions() });
        NodeName down = _cluster.Followers()[0];
        _cluster.CrashNode(down);
        Restore();
        _backups.CopyOf = (_, _) => null;
        _cluster.StartNode(down);
        _cluster.RunFor(Seconds(30));
        RequireRestored();
    }

    [Fact]
    public void A_restore_waits_and_says_why_while_most_nodes_cannot_read_the_backup()
    {
        Start();
        NodeName leader = _cluster.Leader();
        _backups.CopyOf = (node, backup) => node == leader ? backup : null;
        Running<bool> restore = _cluster.Begin(() => RestoreAsync(Rows));
        _cluster.RunFor(Seconds(30));
        Assert.False(restore.HasEnded);
        Assert.Equal("g1 cannot restore its rows from the backup first: the backup is missing",
            _cluster.Nodes[_cluster.Followers()[0]].GetStatus().Problem);
        _backups.CopyOf = (_, backup) => backup;
        _cluster.RunUntil(() => restore.HasEnded, Seconds(120), "the restore has ended");
        Assert.Null(restore.Failure);
        RequireRestored();
    }

    [Fact]
    public void A_group_that_is_split_after_the_check_gets_a_new_plan()
    {
        Start();
        ClusterRestore restore = MakeRestore(Rows);
        long baseVersion = _cluster.Run(() => restore.PrepareAsync(default));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "A20", new(4)).Status);
        _cluster.Run(() => restore.FillAsync(baseVersion, null, default));
        RequireRestored();
    }

    [Fact]
    public void A_stalled_silo_fills_nothing_after_another_has_finished()
    {
        Start();
        ClusterRestore stalled = MakeRestore(Rows), other = MakeRestore(Rows);
        long baseVersion = _cluster.Run(() => stalled.PrepareAsync(default));
        _cluster.Run(() => other.FillAsync(baseVersion, null, default));
        _cluster.Run(() => _cluster.CreateClient().DeleteAsync("A10"));
        foreach (NodeName node in _cluster.Names) _cluster.CrashNode(node);
        foreach (NodeName node in _cluster.Names) _cluster.StartNode(node);
        _cluster.Run(() => stalled.FillAsync(baseVersion, null, default));
        Assert.Null(_cluster.Get(_cluster.CreateClient(), "A10"));
    }

    [Fact]
    public void A_restore_resumes_after_the_parts_that_are_stored_and_still_there()
    {
        Start();
        KvClient client = _cluster.CreateClient();
        _cluster.Put(client, "A10", "stands for the first part");
        _storedUntil = Bytes.Of("~");
        Restore();
        Assert.Null(_cluster.Get(client, "A11"));
        Assert.NotNull(_cluster.Get(client, "m11"));
    }

    [Fact]
    public void A_leader_that_lacks_the_backup_hands_over_to_the_only_voter_with_the_rows()
    {
        Start();
        (NodeName lost, NodeName holder, NodeName late) = (_cluster.Leader(), _cluster.Followers()[0], _cluster.Followers()[1]);
        _cluster.CrashNode(late);
        Restore();
        _backups.CopyOf = (_, _) => null;
        _cluster.CrashNode(lost);
        _cluster.StartNode(late);
        _cluster.RunFor(Seconds(10));
        Term term = _cluster.ReplicaOn(holder).Status.Term;
        _cluster.Run(() => _cluster.ReplicaOn(holder).TransferLeadershipAsync(late));
        _cluster.RunFor(Seconds(2));
        Assert.True(_cluster.ReplicaOn(holder).Status.Term > term);
        Assert.NotNull(_cluster.Get(_cluster.CreateClient(), "A10"));
    }

    [Fact]
    public void A_follower_that_misses_a_split_and_a_fill_gets_the_checkpoint_from_before_them()
    {
        Start();
        (NodeName leader, NodeName other, NodeName behind) = (_cluster.Leader(), _cluster.Followers()[0], _cluster.Followers()[1]);
        _cluster.CrashNode(behind);
        _cluster.Put(_cluster.CreateClient(), "A10", "x");
        _cluster.Run(() => _cluster.ReplicaOn(leader).AskAsync<bool>(replica => replica.Snapshots.Taking.TryTake()));
        _cluster.RunFor(Seconds(1));
        _cluster.Run(() => _cluster.ReplicaOn(leader).AskAsync<bool>(replica =>
        {
            replica.Core.Compact(replica.Storage.Snapshot!.Last.Index);
            return true;
        }));
        // The new group elects nobody, so it keeps its parent from taking a checkpoint.
        _cluster.Network.Filter = (_, _, frame) => !Replication.LeadershipTests.Carries<PreVote>(frame)
            && !Replication.LeadershipTests.Carries<RequestVote>(frame);
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "B", new(4)).Status);
        BackupRow row = Rows[1];
        var fill = new RowFill(1000, KeyRange.Of(row.Key), _backups.Add(new ListedBackup("first", [row])).Name, RowSum.Of(row));
        _cluster.Execute(_cluster.ReplicaOn(leader), new GroupRequest(RequestKind.Maintain, fill.Encode()));
        _cluster.RunFor(Seconds(2));
        _cluster.StartNode(behind);
        _cluster.RunFor(Seconds(3));
        Assert.All([leader, other], node => Assert.Null(_cluster.ReplicaOn(node).StopReason));
        _cluster.Network.Filter = null;
        _cluster.RunFor(Seconds(10));
        Assert.NotNull(_cluster.Get(_cluster.CreateClient(), "A11"));
    }

    [Theory]
    [MemberData(nameof(Replication.SnapshotTransferTests.Seeds), MemberType = typeof(Replication.SnapshotTransferTests))]
    public void Power_failures_anywhere_in_a_restore_leave_all_replicas_equal(ulong seed)
    {
        Start(change: options => options with { Seed = seed, RandomOrder = true });
        var random = new Random((int)seed);
        _backups.Latency = _ => _cluster.Time.AfterAsync(Seconds(0.02 * random.NextDouble()));
        Running<bool> restore = _cluster.Begin(() => RestoreAsync(Rows));
        for (int round = 0; round < 6; round++)
        {
            NodeName[] nodes = [.. _cluster.Names.Where(_ => random.Next(2) == 0)];
            foreach (NodeName node in nodes) _cluster.Disks[node].PowerOffAfter(random.Next(40));
            _cluster.RunFor(Seconds(random.NextDouble()));
            foreach (NodeName node in nodes)
            {
                _cluster.CrashNode(node, CrashLoss.Everything);
                _cluster.Disks[node].Crash(CrashLoss.Everything);
                _cluster.StartNode(node);
            }
            _cluster.RunFor(Seconds(random.NextDouble()));
        }
        _cluster.RunUntil(() => restore.HasEnded, Seconds(120), "the restore has ended");
        Assert.Null(restore.Failure);
        RequireRestored();
    }

    private static string Describe(BackupRow row) =>
        $"{Bytes.Text(row.Key.Span)} {row.Family} {row.Value.Length} {row.Version} {row.TimeToLiveMilliseconds > 0}";

    private void Start(Func<StoreClusterOptions, StoreClusterOptions>? change = null)
    {
        var options = new StoreClusterOptions
        {
            Groups = 2, Engine = _ => StoreEngine.Disk, Faults = _faults, PerNode = _backups.GiveTo,
        };
        _cluster = StoreCluster.Start(change?.Invoke(options) ?? options);
        _cluster.Run(() => _cluster.CreateClient().GetFormatsAsync());
    }

    private ClusterRestore MakeRestore(BackupRow[] rows, long partBytes = 1 << 20)
    {
        KvClient client = _connection is null
            ? _cluster.CreateClient()
            : new KvClient(_connection, _cluster.Time, _cluster.Scheduler, new KvClientOptions(), 1);
        var filler = new GroupFiller(client, until => Task.FromResult(_storedUntil = until))
        {
            PartBytes = partBytes, StoredUntil = _storedUntil,
        };
        return new ClusterRestore(client, _backups.Add(new ListedBackup("first", rows))) { Filler = filler };
    }

    private void Restore(BackupRow[]? rows = null, long partBytes = 1 << 20)
    {
        Running<bool> restore = _cluster.Begin(() => RestoreAsync(rows ?? Rows, partBytes));
        _cluster.RunUntil(() => restore.HasEnded, Seconds(120), "the restore has ended");
        Assert.Null(restore.Failure);
    }

    /// <summary>Tries again, as silos do.</summary>
    private async Task RestoreAsync(BackupRow[] rows, long partBytes = 1 << 20)
    {
        for (long? baseVersion = null; ;)
        {
            try
            {
                ClusterRestore restore = MakeRestore(rows, partBytes);
                baseVersion ??= await restore.PrepareAsync(default);
                await restore.FillAsync(baseVersion.Value, null, default);
                return;
            }
            catch (KeyValueException failure) when (failure is UnavailableException or OutcomeUnknownException)
            {
                await _cluster.Time.AfterAsync(Seconds(0.5));
            }
        }
    }

    private void RequireRestored()
    {
        _cluster.RunFor(Seconds(5));
        GroupComparison?[] groups = [.. _cluster.Run(() => ReplicaCheck.RunAsync(_cluster.CreateClient()))
            .Where(group => group.Key != GroupId.Meta).Select(group => group.Value)];
        Assert.True(groups.All(group => group is { AllAgree: true }), "the replicas differ");
        Assert.All(groups, group => Assert.Equal((3, 0), (group!.Descriptor.Replicas.Count, group.Missing.Count())));
        Assert.Equal(Rows.Select(Describe), _cluster.Read(_cluster.TakeImage()).Select(Describe));
    }
}
