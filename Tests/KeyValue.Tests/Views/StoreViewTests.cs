using System.Diagnostics.Metrics;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Ranges;
using Orleans.Raft.KeyValue.Tests.Transactions;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Views;

/// <summary>Tests live views. The tests of deliberate bugs also run the internal methods.</summary>
public sealed class StoreViewTests
{
    private static readonly KeyRange Flags = KeyRange.Prefix("f/");

    private readonly StoreCluster _cluster = StoreCluster.Start();
    private readonly KvClient _client;

    public StoreViewTests() => _client = _cluster.CreateClient();

    [Theory, InlineData(false), InlineData(true)]
    public void A_view_has_the_rows_of_its_range_and_follows_their_changes(bool isWrapped)
    {
        foreach (string key in "f/b f/a g".Split(' ')) _cluster.Put(_client, key, "1");
        StoreView<string> view = Open(_cluster, isWrapped ? new ForwardingStore(_client) : _client, Flags);
        ViewSnapshot<string> first = view.Current;
        Running<ViewSnapshot<string>> waiting = _cluster.Begin(() => view.WaitForChangeAsync(first));
        _cluster.RunFor(Seconds(30));
        Assert.Equal((false, null), (waiting.HasEnded, view.StaleSince));

        _cluster.Run(() => _client.Transaction().Put("f/c", "2", Seconds(1)).Delete("f/a").CommitAsync());
        _cluster.RunUntil(() => waiting.HasEnded && Show(view.Current) == "f/b=1 f/c=2", Seconds(0.02),
            "the change is seen");
        _cluster.RunUntil(() => Show(view.Current) == "f/b=1", Seconds(3), "the row has expired");
        Assert.Equal("f/a=1 f/b=1", Show(first));
        Assert.Same(view.Current, _cluster.Run(() => view.WaitForChangeAsync(first)));
    }

    [Fact]
    public void Reading_allocates_nothing_and_keys_are_in_the_order_of_the_store()
    {
        foreach (string key in "f/😀 f/\uffee f/a f/B f/".Split(' ')) _cluster.Run(() => _client.PutAsync(key, "1"));
        StoreView<string> view = Open(_cluster, _client, Flags);
        Assert.Equal(_cluster.Run(() => _client.ScanAsync(Flags).Select(row => row.KeyText).ToListAsync().AsTask()),
            view.Current.Keys);
        Assert.True(view.Current.TryGetValue("f/😀", out _));
        long before = GC.GetAllocatedBytesForCurrentThread();
        bool isFound = view.Current.TryGetValue("f/a", out _) && !view.Current.TryGetValue("f/z", out _);
        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.True(isFound);
    }

    [Fact]
    public void A_row_that_cannot_be_read_is_reported_until_it_is_corrected()
    {
        _cluster.Put(_client, "f/a", """{"isOn":true}""");
        StoreView<Flag> view = _cluster.Run(() => _client.OpenViewAsync<Flag>(Flags));
        Assert.True(view.Current["f/a"].IsOn);
        _cluster.Run(() => _client.Transaction().Put("f/a", "{").Put("f/b", "null").Put("f/c", "{}")
            .Put(new byte[] { (byte)'f', (byte)'/', 0xff }, "{}").CommitAsync());
        ViewSnapshot<Flag> rows = _cluster.Run(() => view.CatchUpAsync());
        Assert.Equal(["f/c"], rows.Keys);
        Assert.Equal(3, rows.Errors.Count);
        Assert.Same(rows.Errors["f/a"], Assert.Throws<KeyNotFoundException>(() => rows["f/a"]).InnerException);
        Assert.Equal(3, Measure("raft.view_unreadable_rows", nameof(Flag)));

        _cluster.Run(() => _client.Transaction().Put("f/a", "{}").Delete("f/b").CommitAsync());
        rows = _cluster.Run(() => view.CatchUpAsync());
        Assert.Equal((2, 1), (rows.Count, rows.Errors.Count));
    }

    [Fact]
    public void A_range_that_is_too_large_is_refused_at_first_and_later_and_the_view_recovers_when_it_shrinks()
    {
        _cluster.Put(_client, "f/a", "1234567");
        Assert.Equal("RangeTooLarge", Assert.Throws<KeyValueArgumentException>(
            () => _cluster.Run(() => _client.OpenViewAsync(Flags, row => row.Text, maxBytes: 9))).Code);
        StoreView<string> view = _cluster.Run(() => _client.OpenViewAsync(Flags, row => row.Text, maxBytes: 10));
        Running<ViewSnapshot<string>> waiting = _cluster.Begin(() => view.WaitForChangeAsync(view.Current));
        _cluster.Put(_client, "f/b", "2");
        Assert.Throws<KeyValueArgumentException>(() => _cluster.Run(() => view.CatchUpAsync()));
        _cluster.RunFor(Seconds(20));
        Assert.Equal("RangeTooLarge", Assert.IsType<KeyValueArgumentException>(waiting.Failure).Code);
        Assert.Equal(("f/a=1234567", true), (Show(view.Current), view.StaleSince is not null));

        _cluster.Run(() => _client.DeleteAsync("f/a"));
        _cluster.RunUntil(() => view.StaleSince is null, Seconds(10), "the view is current");
        Assert.Equal(("f/b=2", null), (Show(view.Current), view.Failure));
    }

    [Fact]
    public void While_the_store_is_away_a_view_keeps_its_rows_and_says_since_when()
    {
        _cluster.Put(_client, "f/a", "1");
        StoreView<Outage> view = _cluster.Run(() => _client.OpenViewAsync(Flags, row => new Outage(row.Text)));
        _cluster.RunFor(Seconds(12));
        DateTimeOffset lost = _cluster.Time.GetUtcNow();
        foreach (NodeName name in _cluster.Followers()) _cluster.CrashNode(name);
        _cluster.RunFor(Seconds(7.1));
        Assert.InRange(view.StaleSince!.Value, lost - Seconds(5), lost);
        Assert.InRange(Measure("raft.view_stale_seconds", nameof(Outage)), 7.1, 12.1);
        Assert.Throws<UnavailableException>(() => _cluster.Run(() => view.CatchUpAsync()));
        Assert.Throws<UnavailableException>(() => Open(_cluster, _client, Flags));
        Assert.Equal("1", view.Current["f/a"].Text);

        foreach (NodeName name in _cluster.Names.Where(name => !_cluster.IsUp(name))) _cluster.StartNode(name);
        _cluster.WaitForLeader();
        _cluster.Put(_client, "f/a", "2");
        _cluster.RunUntil(() => view.StaleSince is null && view.Current["f/a"].Text == "2", Seconds(10),
            "the view is current");
        Assert.Equal(0, Measure("raft.view_stale_seconds", nameof(Outage)));
    }

    [Fact]
    public void A_view_follows_a_split_a_merge_and_a_large_range_delete_and_parses_each_value_once()
    {
        _cluster.Run(() => _client.BatchAsync(
            [.. Enumerable.Range(0, 1500).Select(i => new WriteOperation(Bytes.Of($"f/k{i}"), Bytes.Of("1")))]));
        int parsed = 0;
        StoreView<string> view = _cluster.Run(() => _client.OpenViewAsync(Flags, row => ++parsed > 0 ? row.Text : ""));
        Assert.Equal(SplitStatus.Split, SplitClusterTests.Split(_cluster, First, "f/m", new GroupId(2)).Status);
        _cluster.Put(_client, "f/z", "2");
        Assert.Equal("2", _cluster.Run(() => view.CatchUpAsync())["f/z"]);
        Assert.Equal(MergeOutcome.Taken,
            _cluster.Run(() => new MergeDrive(_cluster, new MergeId(1), new GroupId(2), First).RunAsync()));
        _cluster.Run(() => _client.DeleteRangeAsync(KeyRange.Prefix("f/k")));
        Assert.Equal(("f/z=2", 1501), (Show(_cluster.Run(() => view.CatchUpAsync())), parsed));
    }

    [Fact]
    public void A_view_takes_the_rows_of_a_restored_cluster_that_has_replaced_its_own()
    {
        StoreCluster restored = StoreCluster.Start(new StoreClusterOptions { Beside = _cluster });
        (StoreCluster serving, Guid id) = (_cluster, Guid.NewGuid());
        var connection = new WrappedConnection(_cluster);
        connection.Routes = async () =>
            await serving.GetRoutesAsync() is { } routes ? routes with { Cluster = id } : null;
        connection.Handle = (_, _) => serving.ExecuteAsync(First, connection.Requests[^1]);
        foreach (string key in "f/a f/b f/a".Split(' ')) _cluster.Put(_client, key, "new");
        StoreView<string> view = Open(_cluster, _cluster.CreateWrappedClient(_ => connection), Flags);
        BackupRow[] rows = [new(ColumnFamily.Default, Bytes.Of("f/a"), Bytes.Of("old"), 1, 0)];
        restored.Run(() => new ClusterRestore(restored.CreateClient(), new ListedBackup("first", rows)).RunAsync());

        (serving, id) = (restored, Guid.NewGuid());
        Assert.Equal("f/a=old", Show(_cluster.Run(() => view.CatchUpAsync())));
    }

    [Fact]
    public void Waits_end_when_the_view_or_its_store_is_disposed_of()
    {
        _cluster.Put(_client, "f/a", "1");
        StoreView<string> view = Open(_cluster, _client, Flags), orphan = Open(_cluster, _client, Flags);
        Running<ViewSnapshot<string>>[] waiting =
            [.. new[] { view, orphan }.Select(one => _cluster.Begin(() => one.WaitForChangeAsync(one.Current)))];
        _cluster.Run(() => view.DisposeAsync().AsTask());
        _cluster.Run(() => view.DisposeAsync().AsTask());
        Assert.Throws<ObjectDisposedException>(() => _cluster.Run(() => view.CatchUpAsync()));
        _cluster.Run(() => _client.DisposeAsync().AsTask());
        _cluster.RunUntil(() => waiting.All(wait => wait.Failure is ObjectDisposedException), Seconds(10),
            "the waits have ended");
        Assert.Equal(("f/a=1", true), (Show(view.Current), view.StaleSince is not null));
    }

    [Fact]
    public void A_client_with_the_longest_timeout_can_open_a_view() =>
        Assert.Empty(Open(_cluster, _cluster.CreateClient(new KvClientOptions { Timeout = TimeSpan.MaxValue }),
            Flags).Current);

    [Fact]
    public void An_empty_range_is_refused() =>
        Assert.Throws<KeyValueArgumentException>(() => Open(_cluster, _client, KeyRange.Between("b", "a")));

    [Fact]
    public void A_change_that_is_older_than_the_scan_is_never_shown() => LoadWithLateChanges(default);

    internal static void LoadWithLateChanges(FaultPoints faults)
    {
        StoreCluster cluster = StoreCluster.Start();
        KvClient writer = cluster.CreateClient();
        var connection = new WrappedConnection(cluster);
        connection.Handle = async (_, send) =>
        {
            bool isScan = connection.Requests[^1].Kind != RequestKind.Watch;
            foreach (string value in isScan ? (string[])["1", "2"] : [])
            {
                await Task.Delay(Seconds(0.02), cluster.Time);
                await writer.PutAsync("f/a", value);
            }
            GroupReply reply = await send();
            if (!isScan) await Task.Delay(Seconds(0.2), cluster.Time);
            return reply;
        };
        StoreView<string> view = Open(cluster, cluster.CreateWrappedClient(_ => connection), Flags, faults);
        for (int i = 0; i < 100; i++, cluster.RunFor(Seconds(0.01)))
            Assert.True(view.Current["f/a"] == "2", "the key has gone back");
    }

    [Fact]
    public void Catching_up_waits_for_a_transaction_that_is_decided_but_not_applied_everywhere() =>
        CatchUpWithPrepared(default);

    internal static void CatchUpWithPrepared(FaultPoints faults)
    {
        var held = new HeldCommit();
        StoreView<string> view = Open(held.Cluster, held.Other, KeyRange.Between("A", "zz"), faults);
        held.StopBefore(OperationKind.Finish);
        string rows = Show(held.Cluster.Run(() => view.CatchUpAsync()));
        Assert.True(rows == "A=1 m=1 z=1", $"the view lacks a committed write: {rows}");
    }

    private static StoreView<string> Open(StoreCluster cluster, IKeyValueStore store, KeyRange range,
        FaultPoints faults = default) =>
        cluster.Run(() => StoreViewExtensions.OpenAsync(new StoreView<string>(
            new ViewSource(store, range, maxBytes: 1000, logger: null)
            {
                Time = cluster.Time,
                Scheduler = cluster.Scheduler,
                Faults = faults,
            }, row => row.Text), default));

    private static string Show(ViewSnapshot<string> rows) =>
        string.Join(' ', rows.Select(row => $"{row.Key}={row.Value}"));

    private static double Measure(string metric, string type)
    {
        List<double> values = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Name == metric) own.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) =>
        {
            if (Equals(tags[0].Value, type)) values.Add(value);
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return Assert.Single(values);
    }

    private sealed record Flag(bool IsOn);

    private sealed record Outage(string Text);
}
