using System.Text;
using System.Text.RegularExpressions;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Maintenance;

/// <summary>Compares the survey of a store's space with a list of what was written.</summary>
public sealed partial class UsageTests
{
    private const string Cart = "~orleans/grains/shop/Default/cart/";

    private static readonly (string Start, string Kind)[] s_starts =
    [
        ("users/", "keys"), ("users/a/", "keys"), ("users:", "keys"), ("user", "keys"), ("B", "keys"), ("é/", "keys"),
        ($"{Cart}state/000/", "states"), ("~orleans/indexes/shop/", "indexes"), ("~orleans/streams/shop/", "queues"),
        ("~orleans/cache/web/", "cache"), ("~orleans/chunks/", "large values"), ("~orleans/locks/", "other providers"),
        ($"{Cart}state/000~/a/lines/", "collections"),
    ];

    private readonly Dictionary<(ColumnFamily Family, string Key), (int Bytes, string Kind)> _rows = [];
    private StoreCluster _cluster = null!;

    [Theory]
    [InlineData(1, StoreEngine.Memory)]
    [InlineData(2, StoreEngine.Disk)]
    [InlineData(3, StoreEngine.Disk)]
    public void Prefixes_and_kinds_have_exactly_the_bytes_that_were_written(int seed, StoreEngine engine)
    {
        // Four groups lie within one prefix, so their totals are known. The last of them has only entries.
        Start(engine, "users/1", "users/5", $"{Cart}state/000/2", $"{Cart}state/000/7",
            $"{Cart}state/000~/a/lines/2", $"{Cart}state/000~/a/lines/7");
        var random = new Random(seed);
        Write(Enumerable.Range(0, 2000).Select(_ =>
        {
            (string start, string kind) = s_starts[random.Next(s_starts.Length)];
            ColumnFamily family = kind == "collections" ? ColumnFamily.Lock : (ColumnFamily)random.Next(IRows.Families);
            return (family, $"{start}{random.Next(500)}", random.Next(300),
                kind != "states" || family == ColumnFamily.Default ? kind
                : family == ColumnFamily.Write ? "histories" : "replies and timers");
        }));

        foreach (string prefix in new[] { "", "user", "users/", "users/a/1", "~orleans/", Cart, "none" })
            Assert.Equal(Expected(prefix), Listed(Measure(prefix)));
        StoreUsage usage = Measure("");
        Assert.Equal(DataKinds.Names.Select(kind =>
            new UsagePart(kind, _rows.Values.Where(row => row.Kind == kind).Sum(row => row.Bytes))), usage.Data);
        Assert.Equal(_cluster.Names, usage.Nodes.Select(node => node.Node));
        Assert.Empty(usage.Missing);
        Assert.Null(_cluster.FindOpenViews());
    }

    [Fact]
    public void Many_prefixes_take_several_pages_and_the_smaller_ones_are_added_up()
    {
        Start(StoreEngine.Disk, "z");
        WriteMany();
        StoreUsage usage = Measure("", limit: 3);
        Assert.Equal(Expected("").OrderByDescending(one => one.Bytes).Take(3).Order(), Listed(usage));
        Assert.Equal((4997, _rows.Values.Sum(row => row.Bytes), 0),
            (usage.Others.Keys, usage.Bytes, usage.UnreadBytes));
    }

    [Fact]
    public void A_survey_that_is_out_of_time_says_how_much_it_has_not_read_and_keeps_its_totals()
    {
        Start(StoreEngine.Memory, "z");
        WriteMany();
        StoreUsage usage = Measure("", seconds: 0);
        long all = _rows.Values.Sum(row => row.Bytes);
        Assert.InRange(usage.UnreadBytes, all / 2, all - 1);
        Assert.Equal((all, all), (usage.Bytes, usage.Data[DataKinds.Keys].Bytes));
    }

    [Fact]
    public void Another_replica_continues_when_a_node_fails_between_two_pages()
    {
        Start(StoreEngine.Disk, "z");
        WriteMany();
        var connection = new WrappedConnection(_cluster);
        NodeName leader = _cluster.Leader();
        connection.Handle = (number, send) =>
            number >= 4 && ActivityQuestion.FindNode(connection.Requests[^1]) == leader
                ? Task.FromResult(GroupReply.Of(GroupReplyStatus.Unknown))
                : send();
        StoreUsage usage = Measure("", connection: connection);
        Assert.Equal(_rows.Values.Sum(row => row.Bytes), usage.Bytes);
        Assert.Equal([leader.Value], usage.Missing);
    }

    [Fact]
    public void A_group_that_splits_between_two_pages_is_counted_once()
    {
        Start(StoreEngine.Disk, "z");
        WriteMany();
        var connection = new WrappedConnection(_cluster);
        connection.Handle = async (_, send) =>
        {
            if (connection.Requests.Count != 4) return await send();
            await _cluster.CreateAdministrator(Seconds(10)).AskAsync(new SplitRequest(Bytes.Of("p2")));
            await Task.Delay(Seconds(5), _cluster.Time);
            return await send();
        };
        StoreUsage usage = Measure("", connection: connection);
        Assert.Equal(3, Status().Groups.Count);
        Assert.Equal((_rows.Values.Sum(row => row.Bytes), 0), (usage.Bytes, usage.Missing.Count));
    }

    [Fact]
    public void Nodes_that_do_not_know_the_request_are_no_empty_store()
    {
        Start(StoreEngine.Memory, "z");
        var connection = new WrappedConnection(_cluster)
        {
            Handle = (_, _) => Task.FromResult(GroupReply.Of(GroupReplyStatus.Malformed)),
        };
        Assert.Contains("0.8.0",
            Assert.Throws<UnavailableException>(() => Measure("", connection: connection)).Message);
    }

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(700, 233, 0)]
    [InlineData(5000, 1000, 2000)]
    public void The_parts_add_up_to_the_directory_whether_its_files_are_smaller_or_larger_than_the_data(
        long rowBytes, long ofKeys, long reclaimable)
    {
        var node = NodeUsage.Of(new("a"), new DirectoryUsage(rowBytes, 1, 20, 300), [1000, 1000, 0, 1000, 0, 0, 0, 0]);
        Assert.Equal((rowBytes + 321, ofKeys, reclaimable),
            (node.Bytes, node.Parts[0].Bytes, node.Parts.Single(part => part.Name == "reclaimable").Bytes));
    }

    private static IEnumerable<(string, long, long)> Listed(StoreUsage usage) =>
        usage.Prefixes.Select(one => (Encoding.UTF8.GetString(one.Prefix.Span), one.Keys, one.Bytes)).Order();

    [GeneratedRegex("^(~orleans/grains/([^/]*/){3}|~orleans/[^/]*/)")]
    private static partial Regex Folder();

    private IEnumerable<(string Prefix, long Keys, long Bytes)> Expected(string prefix) => _rows
        .Where(row => row.Key.Key.StartsWith(prefix, StringComparison.Ordinal))
        .GroupBy(row => Folder().Match(row.Key.Key).Value is var folder && folder.Length > prefix.Length
            ? folder
            : row.Key.Key[..Math.Max(prefix.Length, row.Key.Key.IndexOfAny(['/', ':'], prefix.Length) + 1)])
        .Select(rows => (rows.Key, rows.LongCount(), rows.Sum(row => (long)row.Value.Bytes))).Order();

    private void Start(StoreEngine engine, params string[] splitKeys) => _cluster = StoreCluster.Start(new()
    {
        Groups = splitKeys.Length + 1,
        Engine = _ => engine,
        Controller = new ControllerOptions(),
        PerNode = options => options with { Groups = null, SplitKeys = [.. splitKeys.Select(Encoding.UTF8.GetBytes)] },
    });

    private void WriteMany() => Write(Enumerable.Range(0, 5000)
        .Select(i => (ColumnFamily.Default, $"p{i:0000}/k", i % 1500 == 1499 ? i : 10, "keys")));

    private void Write(IEnumerable<(ColumnFamily Family, string Key, int ValueBytes, string Kind)> rows)
    {
        KvClient client = _cluster.CreateClient();
        var distinct = rows.DistinctBy(row => (row.Family, row.Key)).ToList();
        foreach ((ColumnFamily family, string key, int valueBytes, string kind) in distinct)
            _rows[(family, key)] = (Encoding.UTF8.GetByteCount(key) + valueBytes, kind);
        _cluster.Run(() => Tasks.AwaitAllAsync(distinct.Select(
            row => client.PutAsync(Encoding.UTF8.GetBytes(row.Key), new byte[row.ValueBytes], row.Family))));
        _cluster.RunFor(Seconds(5));
    }

    private ClusterStatus Status() => ClusterView.Merge(_cluster.Nodes.Values.First().Formation,
        [.. _cluster.Names.Select(name =>
            _cluster.Nodes.TryGetValue(name, out StoreNode? node) ? NodeViews.Of(node) : new NodeView(name))]);

    private StoreUsage Measure(string prefix, int limit = 100, int seconds = 30, IStoreConnection? connection = null) =>
        _cluster.Run(() => new UsageSurvey(connection ?? _cluster, _ => Task.FromResult(Status()), _cluster.Time)
        {
            Prefix = Encoding.UTF8.GetBytes(prefix),
            Limit = limit,
            ReadingTime = Seconds(seconds),
        }.RunAsync(default));
}
