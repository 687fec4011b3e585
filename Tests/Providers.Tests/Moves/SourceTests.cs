using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Migration;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Random grains of every kind read from the store what Orleans' own provider gave them, once that is
/// gone.</summary>
[Trait(Tier.Name, Tier.Thorough)]
public sealed class SourceTests
{
    private const string News = ListeningNote.Streams;

    [PostgresFact]
    public Task Grains_move_from_PostgreSQL() => MoveAsync(OtherStorage.StartPostgresAsync, seed: 1);

    [ProgramFact("mariadbd")]
    public Task Grains_move_from_MariaDB() => MoveAsync(OtherStorage.StartMariaDbAsync, seed: 2);

    [ProgramFact("redis-server")]
    public Task Grains_move_from_Redis() => MoveAsync(OtherStorage.StartRedisAsync, seed: 3);

    [ProgramFact("azurite-table")]
    public Task Grains_move_from_an_Azure_table() => MoveAsync(() => OtherStorage.StartAzureAsync(table: true), seed: 4);

    [ProgramFact("azurite-blob")]
    public Task Grains_move_from_Azure_blobs() => MoveAsync(() => OtherStorage.StartAzureAsync(table: false), seed: 5);

    /// <summary>Azurite keeps these dots.</summary>
    [Fact]
    public void A_grain_looks_for_its_blob_also_without_the_dots_that_Azure_drops() => Assert.Contains(
        "s-note/a/b/c..json",
        Server.SourceKeys.Of("blob", new(GrainId.Create("note", "a./b../c."), "s")).Select(key => key.Text));

    /// <summary>The view fails any query that reads a row with the highest hash, as a timeout would.</summary>
    [PostgresFact]
    public async Task A_listing_of_ADO_NET_reads_only_its_pages_and_keeps_them_small()
    {
        await using PostgresServer server = await PostgresServer.StartAsync();
        await server.ExecuteAsync("""
            create table hashes as select generate_series(-2147483648, 2147483647, 1048576)::int as hash;
            create function readable(hash int) returns bool language plpgsql immutable cost 1000
                as 'begin assert hash < 2146435072; return true; end';
            create view OrleansStorage as select 'other'::text as ServiceId, hash as GrainIdHash, '' as GrainTypeString,
                0 as GrainIdN0, 0 as GrainIdN1, '' as GrainIdExtensionString, ''::bytea as PayloadBinary
                from hashes where readable(hash)
            """);
        await using var database = Npgsql.NpgsqlDataSource.Create(server.ConnectionString());
        IAsyncEnumerable<StatePage> pages = StateSource.AdoNet(database).ListAsync("own", [], after: null, default);

        Assert.InRange(await pages.Take(12).Select(page => page.Foreign).MaxAsync(), 128, 512);
        await server.ExecuteAsync("delete from hashes where hash = 2146435072");
        Assert.Equal(4095, await pages.Select(page => page.Foreign).SumAsync());
    }

    private static void AddStreams(ISiloBuilder silo) =>
        silo.AddMemoryStreams(News, streams => streams.ConfigurePartitioning(1));

    /// <param name="seed">An even one takes the binary format. A thorough run takes both.</param>
    private static async Task MoveAsync(Func<Task<OtherStorage>> start, int seed)
    {
        for (int round = 0; round < Effort.Of(1, 2); round++, seed += 5)
        {
            (Random random, NoteModel model) = (new(seed), new());
            await using var cluster = new MovingCluster();
            GrainId[] notes;
            await using (OtherStorage other = await start())
            {
                bool binary = seed % 2 == 0;
                Action<ISiloBuilder> before = silo =>
                    Array.ForEach(["Default", News], name => other.AddTo(silo, name, binary));
                await cluster.DeployAsync(before + AddStreams);
                notes = await model.FillAsync(cluster.Grains, random, binary, Effort.Of(40, 200));
                await cluster.DeployAsync(before + AddStreams
                    + (silo => other.NameAsSource(silo, "Default").MoveIntoOrleansRaft().MoveIntoOrleansRaft(News)));
                await model.ChangeAsync(cluster.Grains, random.GetItems(notes, notes.Length / 8), random);
                await FinishAsync(cluster, other);
                await cluster.DeployAsync(silo => AddStreams(silo.AddOrleansRaftGrainStorage(News)));
            }
            await model.ChangeAsync(cluster.Grains, random.GetItems(notes, notes.Length / 4), random);
            await model.CheckAsync(cluster.Grains, seed);
            await model.ChangeAsync(cluster.Grains, notes, random);
            Assert.StartsWith("ERR BadArgument", await cluster.RunAsync("moves discard Default"));
            Assert.Matches(@"^discarded=[1-9]", await cluster.RunAsync("moves discard Default --all"));
            Assert.Equal("(0 rows)", await cluster.RunAsync("moves kept Default --all"));
            await model.CheckAsync(cluster.Grains, seed);
        }
    }

    private static async Task FinishAsync(MovingCluster cluster, OtherStorage other)
    {
        string shown = "";
        await Wait.UntilAsync(async () => (shown = await cluster.RunAsync("moves")).Contains("complete"));
        Assert.Matches("storage=Default .* stage=moving copy=complete .* kept=[1-9].* failed=0", shown);
        Assert.Matches(@"^grain=unknown bytes=\d+ row=\S", await cluster.RunAsync("moves kept Default"));
        Assert.Equal("OK", await cluster.RunAsync("moves finish Default"));

        var news = cluster.Silo.GetRequiredKeyedService<GrainStateMove>(News);
        CopyReport report = await news.CopyInAsync(other.Source);
        Assert.True(report is { IsComplete: true, Foreign: > 0 }, $"{report}");
        await news.FinishAsync();
    }
}
