using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Migration;
using Orleans.Raft.Server;
using Orleans.Storage;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>
/// Opens what <see cref="SampleApplication"/> wrote with version 0.3.0: its data directory, with rows on disk and a
/// checkpoint, and a chain of backups.
/// </summary>
public sealed class ThirdReleaseTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("old-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("data")]
    [InlineData("restored")]
    public async Task The_rows_of_every_provider_open_from_the_data_directory_and_from_the_backups(string data)
    {
        await UnpackAsync();
        using IHost host = await SampleApplication.StartAsync(_folder, data);
        try
        {
            await RequireRowsAsync(host.Services);
        }
        finally
        {
            await host.StopAsync();
        }
    }

    [Fact]
    public async Task While_the_cluster_keeps_its_formats_writes_continue_and_a_history_and_a_feed_wait()
    {
        await UnpackAsync();
        await RunAsync(keepsFormats: true, async (silo, grain) =>
        {
            await grain.WriteAsync("old");
            await Wait.UntilAsync(() => Task.FromResult(silo.GetRequiredService<JobBoard>().List("")
                .Any(job => job.LastError?.Contains("Changes are not recorded yet") == true)));
            await grain.DoAsync(own => own.WriteBothAsync("joint"));
            Assert.Empty((await silo.GetRequiredService<SiloStates>().Rows.Catalog.ReadAsync(default)).Recorders);
            await grain.DoAsync(async own =>
            {
                own.StageDistant("pay");
                Assert.Contains("KeepFormats", (await Assert.ThrowsAnyAsync<Exception>(() => own.WriteBothAsync("refused"))).Message);
            });
        });
        await RunAsync(keepsFormats: false, async (silo, grain) =>
        {
            Assert.Equal("joint", Assert.Single(await PurchaseFeedGrain.Log.WaitAsync(grain, 1)).State!.Text);
            await grain.WriteAsync("new");
            Assert.Equal(2, await silo.GetRequiredService<IGrainStates>().ListVersionsAsync<Purchase>(grain.GetGrainId(), "order").CountAsync());
        });

        async Task RunAsync(bool keepsFormats, Func<IServiceProvider, IPurchaseGrain, Task> work)
        {
            using IHost host = await SampleApplication.StartAsync(_folder, "data", store => store.KeepFormats = keepsFormats,
                silo => silo.AddStateHistory<Purchase>(TimeSpan.FromDays(1)).AddStateFeed<Purchase>(SharedCluster.Streams, sendExisting: true));
            try
            {
                await work(host.Services, host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPurchaseGrain>(_folder));
            }
            finally
            {
                await host.StopAsync();
            }
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_count_and_a_reverse_query_do_not_finish_the_upgrade()
    {
        await UnpackAsync();
        using IHost host = await SampleApplication.StartAsync(_folder, "data");
        var index = host.Services.GetRequiredService<IGrainStates>().Index<User>("email");
        long count = await index.CountAsync("a@example.org");
        StoredState<User>[] highest = await index.ReverseRangeAsync("a", "b", limit: 5).ToArrayAsync();
        string formats = await ((KvClient)host.Services.GetRequiredService<IKeyValueStore>()).GetFormatsAsync();
        await host.StopAsync();

        Assert.Equal("0.3.0", formats);
        Assert.Equal(1, count);
        Assert.Equal("a@example.org", Assert.Single(highest).State.Email);
    }

    private async Task UnpackAsync()
    {
        await using Stream packed = typeof(ThirdReleaseTests).Assembly.GetManifestResourceStream("0.3.0.tar.gz")!;
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unpacked, _folder, overwriteFiles: true);
    }

    private static async Task RequireRowsAsync(IServiceProvider silo)
    {
        var client = silo.GetRequiredService<IClusterClient>();
        StoredState<User>? found = await silo.GetRequiredService<IGrainStates>().Index<User>("email").FindAsync("a@example.org");
        Assert.Equal(("a", 30), ($"{found?.Id.Key}", found?.State.Age));
        Assert.Equal("email", await client.GetGrain<IUserGrain>("b").Write(new() { Email = "a@example.org" }));
        Assert.Equal("OK", await client.GetGrain<IUserGrain>("a").Write(found!.State with { Age = 31 }));
        Assert.Equal("4 10 9 3,4", await client.GetGrain<ICollectionsGrain>(SampleApplication.Id).Describe());
        // The snapshot after ten events records no shape, so all twelve are applied.
        Assert.Equal((12, 78, 12), await client.GetGrain<ISumGrain>(SampleApplication.Id, typeof(SumGrain).FullName).Describe());

        var events = new Recorder<int>();
        await client.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", SampleApplication.Id)
            .SubscribeAsync(events, StreamSubscriptionStartPosition.EarliestAvailable);
        Assert.Equal([0, 1, 2], await events.NextAsync(3));

        var moved = new GrainState<User>();
        await silo.GetRequiredKeyedService<IGrainStorage>("moving").ReadStateAsync("s", GrainId.Create("maker", "1"), moved);
        Assert.Equal(7, moved.State?.Age);
        Assert.True(await silo.GetRequiredKeyedService<GrainStateMove>("moving").HasBegunAsync());
        var store = silo.GetRequiredService<IKeyValueStore>();
        Assert.Equal("after the full backup", (await store.ReadAsync("late"))?.Text);
    }
}
