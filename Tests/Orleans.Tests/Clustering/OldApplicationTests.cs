using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Opens what a lone silo of version 0.2.0 wrote: its data directory <c>a</c>, with <c>silo.json</c>, the seeds' table, a
/// snapshot and the providers' rows, and a backup of it. The silo was named <c>old</c>.
/// </summary>
public sealed class OldApplicationTests : IAsyncLifetime
{
    /// <summary>From a watch of <c>cfg/</c> that had seen <c>cfg/seen</c>, but not <c>cfg/unseen</c>.</summary>
    private const string Token = "AQRjZmcvBGNmZzAEY2ZnLxU=";

    private readonly ApplicationSilos _silos = new();

    public async Task InitializeAsync()
    {
        await using Stream packed = typeof(OldApplicationTests).Assembly.GetManifestResourceStream("0.2.0.tar.gz")!;
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unpacked, _silos.DirectoryOf(""), overwriteFiles: true);
    }

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_data_directory_of_the_second_release_opens_intact_and_its_watch_token_resumes()
    {
        IHost silo = await StartAsync("a");
        // The start has given the states their new keys.
        Assert.Equal(0, await silo.Get<IKeyValueStore>().CountAsync(KeyRange.Prefix("~orleans/state/")));
        Assert.Equal("old", silo.Get<ILocalSiloDetails>().Name);
        Assert.Contains((await silo.Get<IMembershipTable>().ReadAllAsync()).Members, row =>
            row.Item1 is { SiloName: "old", Status: SiloStatus.Dead, ProxyPort: 47102, SiloAddress.Generation: 157409451 });
        Change next = await ResumeAsync(silo);
        Assert.Equal((ChangeKind.Put, true), (next.Kind, next.Key.Span.SequenceEqual("cfg/unseen"u8)));
        await RequireRowsAsync(silo);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_data_directory_of_the_second_release_keeps_its_rows_through_conversions()
    {
        List<(string Key, string Value, long Version, bool Expires)>? first = null;
        foreach (StoreEngine? engine in new StoreEngine?[] { null, StoreEngine.Disk, StoreEngine.Memory })
        {
            IHost silo = await StartAsync("a", engine);
            IKeyValueStore store = silo.Store();
            List<(string Key, string Value, long Version, bool Expires)> rows = [];
            await foreach (KeyValueEntry entry in store.ScanAsync(KeyRange.All))
            {
                // These rows belong to the running process, or describe its build.
                if (Encoding.UTF8.GetString(entry.Key.Span).Split('/')
                    is ["~orleans", "directory" or "builds" or "classes" or "declared" or "types", ..]) continue;
                VersionedValue row = (await store.ReadAsync(entry.Key))!;
                rows.Add((Convert.ToHexString(entry.Key.Span), Convert.ToHexString(row.Value.Span), row.Version,
                    row.TimeLeft is not null));
            }
            Assert.Equal(first ??= rows, rows);
            NodeStatus node = Assert.Single(silo.Get<SiloNodes>().Hosted).Store!.GetStatus();
            Assert.Equal(engine == StoreEngine.Disk, node.Health!.Engine is not null);
            await _silos.StopAsync(silo);
        }
        await RequireRowsAsync(await StartAsync("a", StoreEngine.Disk));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_backup_of_the_second_release_is_restored_and_its_watchers_start_again()
    {
        IHost silo = await StartAsync("new", restoreFrom: _silos.DirectoryOf("backup.bak"));
        Assert.Equal(ChangeKind.Start, (await ResumeAsync(silo)).Kind);
        await RequireRowsAsync(silo);
    }

    private static Task<Change> ResumeAsync(IHost silo) => silo.Get<IKeyValueStore>()
        .WatchAsync(KeyRange.Prefix("cfg/"), WatchToken.Parse(Token)).FirstAsync().AsTask()
        .WaitAsync(RaftTestCluster.Deadline);

    private static async Task RequireRowsAsync(IHost silo)
    {
        IGrainFactory grains = silo.Get<IGrainFactory>();
        INoteGrain small = grains.GetGrain<INoteGrain>("small");
        Assert.Equal([1, 2, 3], (await small.Read()).Content);
        // This state is stored in chunks.
        Assert.Equal(Enumerable.Repeat((byte)7, 1_200_000), (await grains.GetGrain<INoteGrain>("large").Read()).Content);
        Assert.Equal((70, 30),
            (await grains.GetGrain<IAccountGrain>("a").Add(0), await grains.GetGrain<IAccountGrain>("b").Add(0)));
        Assert.Equal("hello", await silo.Get<IDistributedCache>().GetStringAsync("greeting"));
        ReminderEntry? reminder = await silo.Get<IReminderTable>().ReadRow(small.GetGrainId(), "yearly");
        Assert.Equal((2100, TimeSpan.FromDays(365)), (reminder!.StartAt.Year, reminder.Period));
        VersionedValue? early = await silo.Get<IKeyValueStore>().ReadAsync("cfg/early");
        Assert.Equal(("1", 12), (early!.Text, early.Version));
    }

    private Task<IHost> StartAsync(string folder, StoreEngine? engine = null, string? restoreFrom = null) =>
        _silos.StartAsync(folder, options => (options.Engine, options.RestoreFrom) = (engine, restoreFrom), silo => silo
        .UseOrleansRaft().AddOrleansRaftGrainDirectory(NoteGrain.DirectoryName).AddOrleansRaftDistributedCache()
        .AddOrleansRaftTransactionalStateStorageAsDefault().UseTransactions()
        // Orleans would remove the old silo's row, which is over a week old.
        .Configure<ClusterMembershipOptions>(membership => membership.DefunctSiloCleanupPeriod = null));
}
