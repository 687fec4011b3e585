using System.IO.Compression;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Storage.PostgreSql;

namespace Orleans.Raft.Embedded.Tests;

/// <summary>
/// Opens the dump of a PostgreSQL slot that version 0.1.0 wrote: groups split at <c>m</c>, and rows <c>a000</c> to
/// <c>a059</c> and <c>z000</c> to <c>z059</c>. A session has appended <c>x</c> to the key <c>log</c> before the last
/// snapshot, and <c>y</c> after it. Neither answer is acknowledged.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class OldSlotTests
{
    private static readonly SessionId Session = SessionId.Of(new GroupId(1), 1);

    [PostgresFact]
    public async Task A_slot_of_the_first_release_opens_intact_and_keeps_its_sessions()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        PostgresOptions slot = await RestoreAsync(server);
        await using var temporary = new TemporaryCluster();
        EmbeddedCluster cluster = await temporary.StartAsync(options => options with
        {
            Nodes = 1,
            OpenStorage = async (_, context) => await DatabaseStorage.OpenAsync(new PostgresSlotDatabase(slot),
                new DatabaseStorageOptions { Scheduler = context.Scheduler, Time = context.Time }),
        });
        Assert.Equal([.. Rows('a'), "log=xy @1", .. Rows('z')], await OldDataTests.RowsAsync(cluster));

        var batch = new CommandBatchWriter();
        batch.Add(Session, 1, 1, Operation.Append(ColumnFamily.Default, "log"u8, "x"u8));
        batch.Add(Session, 2, 1, Operation.Append(ColumnFamily.Default, "log"u8, "y"u8));
        batch.Add(Session, 3, 1, Operation.Append(ColumnFamily.Default, "log"u8, "z"u8));
        GroupReply reply;
        do reply = await cluster.ExecuteAsync(Session.Group, new GroupRequest(RequestKind.Write, batch.ToArray()));
        while (reply.Status != GroupReplyStatus.Answered);
        Assert.Equal("xyz", await cluster.Client.GetTextAsync("log"));
    }

    private static IEnumerable<string> Rows(char first) =>
        Enumerable.Range(0, 60).Select(i => $"{first}{i:D3}=value-{i} @1");

    private static async Task<PostgresOptions> RestoreAsync(PostgresServer server)
    {
        await using Stream packed = typeof(OldSlotTests).Assembly.GetManifestResourceStream("0.1.0-slot.sql.gz")!;
        using var dump = new StreamReader(new GZipStream(packed, CompressionMode.Decompress));
        await server.ExecuteAsync(await dump.ReadToEndAsync());
        var slot = new PostgresOptions { ConnectionString = server.ConnectionString(), Slot = "node-1" };
        // The dump comes from another server.
        await new SlotSchema(slot).AcceptAsync();
        return slot;
    }
}
