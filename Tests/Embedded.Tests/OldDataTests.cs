using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>
/// Opens the data directory of a store that version 0.1.0 wrote: 3 nodes, groups split at <c>m</c>, rows <c>a000</c> to
/// <c>a059</c> (except every third row) and <c>z000</c> to <c>z059</c>, and a session with two answers that nobody has
/// acknowledged. The snapshots of its replicas end at different entries, and one replica has none.
/// </summary>
public sealed class OldDataTests : IAsyncLifetime
{
    private static readonly SessionId Session = SessionId.Of(new GroupId(1), 3);

    private readonly TemporaryCluster _temporary = new();

    public async Task InitializeAsync()
    {
        await using Stream packed = typeof(OldDataTests).Assembly.GetManifestResourceStream("0.1.0.tar.gz")!;
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unpacked, _temporary.Directory, overwriteFiles: true);
    }

    public async Task DisposeAsync() => await _temporary.DisposeAsync();

    [Fact]
    public async Task A_store_of_the_first_release_opens_intact_and_its_replicas_agree_on_row_versions()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync();
        List<string> rows = await RowsAsync(cluster);
        Assert.Equal([.. Enumerable.Range(0, 60).Where(i => i % 3 != 0).Select(i => $"a{i:D3}=value-{i} @1"),
            .. Enumerable.Range(0, 5).Select(i => $"later{i}=1 @1"), "log=x @1",
            .. Enumerable.Range(0, 60).Select(i => $"z{i:D3}=value-{i} @1")], rows);
        await cluster.Client.PutAsync("a001", "new");
        Assert.Equal(2, (await cluster.Client.ReadAsync("a001"))!.Version);
        rows = await RowsAsync(cluster);
        // Each replica began with a different snapshot, so check the rows under different leaders.
        foreach (NodeName node in new[] { new NodeName("node-1"), new NodeName("node-2"), new NodeName("node-3") })
        {
            await cluster.KillAsync(node);
            Assert.Equal(rows, await RowsAsync(cluster));
            await cluster.StartAsync(node);
        }
    }

    [Fact]
    public async Task A_range_delete_can_be_the_first_call_after_an_upgrade() =>
        Assert.Equal(40, await (await _temporary.StartAsync()).Client.DeleteRangeAsync(KeyRange.Prefix("a")));

    [Fact]
    public async Task A_write_that_the_first_release_applied_is_not_applied_again()
    {
        EmbeddedCluster cluster = await _temporary.StartAsync();
        byte[] key = "log"u8.ToArray();
        var batch = new CommandBatchWriter();
        batch.Add(Session, 1, 1, Operation.Append(ColumnFamily.Default, key, "x"u8));
        batch.Add(Session, 2, 1, Operation.CompareAndSet(ColumnFamily.Default, key, null, "y"u8.ToArray()));
        GroupReply reply;
        do reply = await cluster.ExecuteAsync(Session.Group, new GroupRequest(RequestKind.Write, batch.ToArray()));
        while (reply.Status != GroupReplyStatus.Answered);
        Assert.Equal([(AnswerStatus.Ok, null), (AnswerStatus.Mismatch, "x")], Answers(reply));
        Assert.Equal("x", await cluster.Client.GetTextAsync("log"));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_store_of_the_first_release_keeps_its_rows_and_versions_through_conversions()
    {
        List<string>? first = null;
        foreach (StoreEngine? engine in new StoreEngine?[] { null, StoreEngine.Disk, null, StoreEngine.Memory })
        {
            await using EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(new EmbeddedOptions
            {
                DataDirectory = _temporary.Directory,
                Engine = engine,
                FlushToDisk = false,
                Client = new KvClientOptions { Timeout = TimeSpan.FromMinutes(1) },
            });
            List<string> rows = await RowsAsync(cluster);
            Assert.Equal(first ?? rows, rows);
            bool isOnDisk = first is not null && engine != StoreEngine.Memory;
            Assert.All((await cluster.GetStatusAsync()).Nodes,
                node => Assert.Equal(isOnDisk, node.Health!.Engine is not null));
            first = rows;
        }
        Assert.Equal(106, first!.Count);
    }

    internal static async Task<List<string>> RowsAsync(EmbeddedCluster cluster)
    {
        var rows = new List<string>();
        await foreach (KeyValueEntry entry in cluster.Client.ScanAsync(KeyRange.All))
        {
            VersionedValue row = (await cluster.Client.ReadAsync(entry.Key))!;
            rows.Add($"{Encoding.UTF8.GetString(entry.Key.Span)}={row.Text} @{row.Version}");
        }
        return rows;
    }

    private static List<(AnswerStatus, string?)> Answers(GroupReply reply)
    {
        var answers = new List<(AnswerStatus, string?)>();
        var reader = new AnswerBatchReader(reply.Answers.Span);
        while (reader.MoveNext())
            answers.Add((reader.Status, reader.HasValue ? Encoding.UTF8.GetString(reader.Value) : null));
        return answers;
    }
}
