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
        var store = silo.GetRequiredService<IKeyValueStore>().ForProviders();
        Assert.Equal("after the full backup", (await store.ReadAsync("late"))?.Text);
    }
}
