using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Client;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Watches;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

public sealed class RestoreTests
{
    private const int Highest = 1000;

    private static readonly BackupRow[] Rows =
    [
        .. from letter in "Amz"
           from number in Enumerable.Range(10, 40)
           from family in Enum.GetValues<ColumnFamily>()
           select new BackupRow(family, Bytes.Of($"{letter}{number}"), new byte[8000 + number], number, 0),
    ];

    // The pages are so small that a page can end between two column families of the same key.
    private readonly StoreCluster _cluster =
        StoreCluster.Start(new StoreClusterOptions { Groups = 2, Limits = new() { ScanPageBytes = 20_000 } });

    [Fact]
    public void Rows_keep_their_versions_despite_lost_messages_and_a_split()
    {
        _cluster.ClientLoss = 0.05;
        var restore = new ClusterRestore(_cluster.CreateClient(), new ListedBackup("first", Rows));
        Running<long> running = _cluster.Begin(() => restore.RunAsync());
        _cluster.RunUntil(() => _cluster.ReplicaOn(_cluster.Leader()).KeyValueBytes > 0, Seconds(60), "rows arrive");
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "A40", new(4)).Status);
        _cluster.RunUntil(() => running.HasEnded, Seconds(60), "the restore has ended");
        Assert.Equal(Rows.Length, running.Result);
        Assert.Equal(Rows.Select(Describe), ReadData().Select(Describe));
    }

    [Fact]
    public void Versions_grow_in_groups_without_rows_and_rows_live_for_their_remaining_time()
    {
        Restore("first", Row("A") with { TimeToLiveMilliseconds = 10_000 });
        KvClient client = _cluster.CreateClient();
        _cluster.RunFor(Seconds(6));
        Assert.InRange(Assert.Single(ReadData()).TimeToLiveMilliseconds, 3500, 4100);
        _cluster.RunFor(Seconds(5));
        Assert.Null(_cluster.Get(client, "A"));
        _cluster.Put(client, "z", "new");
        Assert.True(_cluster.Run(() => client.ReadAsync("z"))!.Version > Highest + 1_000_000_000L);
    }

    [Fact]
    public void A_stalled_silo_restores_nothing_after_another_has_finished() => FillLate(default);

    internal static void FillLate(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Groups = 2, Faults = faults });
        KvClient client = cluster.CreateClient();
        var backup = new ListedBackup("first", [Row("A"), Row("z")]);
        var (stalled, other) = (new ClusterRestore(client, backup), new ClusterRestore(client, backup));
        long baseVersion = cluster.Run(() => stalled.PrepareAsync(default));
        Assert.Equal(2, cluster.Run(() => other.FillAsync(baseVersion, null, default)));
        cluster.Run(() => client.DeleteAsync("A"));
        cluster.Run(() => stalled.FillAsync(baseVersion, null, default));
        Assert.True(cluster.Get(client, "A") is null, "the row has returned");
        Assert.NotNull(cluster.Get(client, "z"));
    }

    [Fact]
    public void An_interrupted_restore_is_marked_and_only_the_same_backup_finishes_it()
    {
        var connection = new WrappedConnection(_cluster);
        int loads = 0;
        connection.Handle = (_, send) => connection.Requests[^1].Batch.Length > 1000 && ++loads > 2
            ? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable))
            : send();
        var restore =
            new ClusterRestore(_cluster.CreateWrappedClient(_ => connection), new ListedBackup("first", Rows));
        Assert.Throws<UnavailableException>(() => _cluster.Run(() => restore.RunAsync()));
        KvClient client = _cluster.CreateClient();
        Assert.StartsWith("first ", _cluster.Get(client, "~orleans/restore"));
        Assert.Throws<AdministrationRefusedException>(() => Restore("second", Rows));

        _cluster.Put(client, "A10", "acknowledged");
        restore = new ClusterRestore(client, new ListedBackup("first", Rows));
        _cluster.Run(() => restore.RunAsync());
        Assert.True(restore.MetNewerRows);
        Assert.Equal("acknowledged", _cluster.Get(client, "A10"));
        Assert.Equal(Rows.Skip(1).Select(Describe), ReadData().Skip(1).Select(Describe));
    }

    [Theory]
    [InlineData(20, 4)]
    [InlineData(300, 1)]
    public void A_restore_sends_batches_concurrently_only_while_they_are_answered_quickly(
        int milliseconds, int expected)
    {
        var connection = new WrappedConnection(_cluster);
        int underWay = 0, most = 0;
        connection.Handle = async (_, send) =>
        {
            if (connection.Requests[^1].Batch.Length < 1000) return await send();
            most = Math.Max(most, ++underWay);
            await Task.Delay(TimeSpan.FromMilliseconds(milliseconds), _cluster.Time);
            underWay--;
            return await send();
        };
        BackupRow[] rows = [.. Enumerable.Range(0, 9).Select(i => Row($"{i}") with { Value = new byte[520_000] })];
        KvClient client = _cluster.CreateWrappedClient(_ => connection);
        _cluster.Run(() => new ClusterRestore(client, new ListedBackup("first", rows)).RunAsync());
        Assert.Equal(expected, most);
    }

    [Fact]
    public void A_group_that_would_grow_large_is_split_in_advance()
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions { Controller = new ControllerOptions() });
        KvClient client = cluster.CreateClient();
        cluster.Get(client, "A");
        var splits = new RestoreSplits(client);
        byte[] value = new byte[1 << 20];
        for (int i = 1; i <= 100; i++) splits.Add(Row($"{i:d3}") with { Value = value });
        cluster.Run(() => splits.RunAsync(default));
        Assert.Equal(["", "032", "064", "096"], client.Ranges!.Groups.Select(group => Bytes.Text(group.Start)));
    }

    [Fact]
    public void A_watcher_that_is_away_during_a_split_and_a_restore_starts_again()
    {
        var connection = new WrappedConnection(_cluster);
        var observer = new Observer(_cluster, _cluster.CreateWrappedClient(_ => connection), KeyRange.Prefix("B"));
        connection.Handle = (_, _) => Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "A", new(4)).Status);
        Restore("first", Row("B1"), Row("B2"));
        connection.Handle = (_, send) => send();
        _cluster.RunFor(Seconds(2));
        observer.Stop(_cluster);
        Assert.Equal([ChangeKind.Start, ChangeKind.Start], observer.Changes.Select(change => change.Kind));
    }

    /// <param name="ownWrites">With 20, the new cluster has passed the token's version before the restore.</param>
    [Theory]
    [InlineData(0, true)]
    [InlineData(20, true)]
    [InlineData(0, false)]
    public void A_token_of_the_lost_cluster_makes_a_watch_start_again(int ownWrites, bool isRestored)
    {
        StoreCluster lost = StoreCluster.Start(new StoreClusterOptions { Groups = 2 });
        var before = new Observer(lost, lost.CreateClient(), KeyRange.Prefix("B"));
        foreach (string key in (string[])["B1", "B2", "B3"]) lost.Put(lost.CreateClient(), key, "old");
        lost.RunUntil(() => before.Told.Length == 3, Seconds(20), "the watcher has seen the keys");

        KvClient client = _cluster.CreateClient();
        // Another watcher makes the new cluster keep its changes from the beginning.
        var other = new Observer(_cluster, client, KeyRange.Prefix("B"));
        for (int i = 0; i < ownWrites; i++)
        {
            _cluster.Put(client, "A", "new");
            _cluster.Run(() => client.DeleteAsync("A"));
        }
        if (isRestored) Restore("first", Row("B1"));
        var resumed = new Observer(_cluster, client, KeyRange.Prefix("B"), before.Changes[^1].Token);
        _cluster.RunUntil(() => resumed.Changes.Count > 0, Seconds(20), "the watcher is told");
        Assert.Equal(ChangeKind.Start, resumed.Changes[0].Kind);
        _cluster.Put(client, "B4", "new");
        _cluster.RunUntil(() => resumed.Told is ["B4=new"] && other.Told is [.., "B4=new"], Seconds(20), "both go on");
    }

    [Fact]
    public void A_client_that_knew_other_groups_follows_the_cluster_that_has_replaced_its_own()
    {
        StoreCluster inner = _cluster;
        StoreRoutes present = _cluster.Run(() => inner.GetRoutesAsync().AsTask())! with { Cluster = Guid.NewGuid() };
        // The lost cluster had been split, so its descriptors look newer than those of the new one.
        GroupDescriptor lost = present.Ranges.Groups[0] with { Group = new(9), End = [], RangeVersion = 50 };
        StoreRoutes routes = present with { Ranges = new RangeMap([lost]) { Level = 1 }, Cluster = Guid.NewGuid() };
        var connection = new WrappedConnection(_cluster) { Routes = () => Task.FromResult<StoreRoutes?>(routes) };
        connection.Handle = (_, _) => Task.FromResult(new GroupReply(
            connection.Attempts == 1 ? GroupReplyStatus.Answered : GroupReplyStatus.Unavailable,
            new WatchReply(1, []).Encode(), default));
        KvClient client = _cluster.CreateWrappedClient(_ => connection);
        var observer = new Observer(_cluster, client, KeyRange.Prefix("B"));

        (routes, connection.Handle) = (present, (_, send) => client.ClustersReplaced > 0 ? send()
            : Task.FromResult(GroupReply.Of(GroupReplyStatus.Unavailable)));
        _cluster.RunUntil(() => observer.Changes.Count == 2, Seconds(20), "the watch has started again");
        _cluster.Put(client, "B1", "new");
        _cluster.RunUntil(() => observer.Told is ["B1=new"], Seconds(20), "the watcher is told");
    }

    [Fact]
    public void A_restore_leaves_the_registrations_and_locks_of_the_new_cluster_unchanged()
    {
        _cluster.Put(_cluster.CreateClient(), "~orleans/leaders/a", "new");
        Restore("first",
            Row("~orleans/directory/a"), Row("~orleans/leaders/a"), Row("~orleans/locks/a"), Row("~orleans/state/a"));
        _cluster.Require(_cluster.TakeImage(), "~orleans/backup/ended=1 ~orleans/leaders/a=new ~orleans/state/a=old");
    }

    [Fact]
    public void A_row_beyond_the_limits_is_refused_before_anything_is_written()
    {
        Assert.Throws<KeyValueArgumentException>(() => Restore("first", [.. Rows, Row(new string('z', 5000))]));
        _cluster.Require(_cluster.TakeImage(), "");
    }

    [Fact]
    public void An_ordinary_write_can_neither_set_versions_nor_pin_an_image()
    {
        Replica leader = _cluster.ReplicaOn(_cluster.Leader());
        SessionId session = _cluster.OpenSession(leader, 10_000);
        GroupRequest[] requests =
        [
            WriteOf(session, 1, Operation.Load(Highest, [Row("A")], new ByteBuffer())),
            WriteOf(session, 1, Operation.RaiseVersions(Highest, KeyRange.Prefix("A"))),
            Unsessioned(new ReplicaNote(NoteKind.Pin).Encode()),
        ];
        Assert.All(requests,
            request => Assert.Equal(GroupReplyStatus.Malformed, _cluster.Execute(leader, request).Status));
    }

    [Fact]
    public void A_row_does_not_count_as_changed_because_its_time_to_live_has_run_down()
    {
        BackupRow[] before = [.. "abc".Select(key => Row($"{key}") with { TimeToLiveMilliseconds = 9000 })];
        BackupRow[] after = [before[0] with { TimeToLiveMilliseconds = 5100 }, before[1]];
        IAsyncEnumerable<BackupRow> aged = BackupRows.Age(before.ToAsyncEnumerable(), Seconds(4));
        IAsyncEnumerable<BackupRow> changes = BackupRows.Changes(aged, after.ToAsyncEnumerable());
        Assert.Equal([false, true], changes.ToBlockingEnumerable().Select(row => row.IsDeletion));
        Assert.Equal([5000, 9000],
            BackupRows.Apply(aged, changes).ToBlockingEnumerable().Select(row => row.TimeToLiveMilliseconds));
    }

    private static BackupRow Row(string key) => new(ColumnFamily.Default, Bytes.Of(key), Bytes.Of("old"), 7, 0);

    private static string Describe(BackupRow row) =>
        $"{Bytes.Text(row.Key.Span)} {row.Family} {row.Value.Length} {row.Version}";

    private IEnumerable<BackupRow> ReadData() =>
        _cluster.Read(_cluster.TakeImage()).Where(row => !row.Key.Span.SequenceEqual(StoreRecords.EndedKey));

    private void Restore(string name, params BackupRow[] rows) =>
        _cluster.Run(() => new ClusterRestore(_cluster.CreateClient(), new ListedBackup(name, rows)).RunAsync());
}
