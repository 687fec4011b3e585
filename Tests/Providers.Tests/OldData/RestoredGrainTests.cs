using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Providers.Tests;

/// <summary>What a new cluster makes of a backup that was taken while the first one kept running.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RestoredGrainTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("restored-").FullName;

    private string Backup => Path.Combine(_folder, "taken.backup");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_calls_that_wait_in_a_backup_take_effect_once_and_new_calls_get_new_ids()
    {
        string? lostId = null;
        await RunAsync(isRestored: false, async first =>
        {
            foreach (string label in (string[])["delivered", "fragile", "behind"]) await SendAsync(first, "a", label);
            await Wait.UntilAsync(async () => await ReadAsync(first, "a") is ["delivered"]);
            await BackUpAsync(first);
            await SendAsync(first, "b", "lost");
            await Wait.UntilAsync(async () => await ReadAsync(first, "b") is ["lost"]);
            lostId = first.GetRequiredService<ParcelDesk>().CallIds["lost"];
        });
        await RunAsync(isRestored: true, async restored =>
        {
            await SendAsync(restored, "b", "new");
            await Wait.UntilAsync(async () => await ReadAsync(restored, "a") is [_, _, _, ..]);
            await Wait.UntilAsync(async () => await ReadAsync(restored, "b") is [_, ..]);

            Assert.Equal(["delivered", "fragile", "behind"], await ReadAsync(restored, "a"));
            Assert.Equal(["new"], await ReadAsync(restored, "b"));
            Assert.NotEqual(lostId, restored.GetRequiredService<ParcelDesk>().CallIds["new"]);
        });
    }

    [Fact]
    public async Task A_collection_comes_back_with_its_count_and_a_clear_after_the_backup_is_undone()
    {
        await RunAsync(isRestored: false, async first =>
        {
            await ShelfOf(first).DoAsync(own => own.Add(1, 2));
            await BackUpAsync(first);
            await ShelfOf(first).DoAsync(own => own.Books.Clear());
        });
        await RunAsync(isRestored: true, async restored =>
        {
            await ShelfOf(restored).DoAsync(own => own.Add(2, 3));

            IKeyValueStore store = restored.GetRequiredService<IKeyValueStore>();
            Assert.Equal("1 2 3", await store.ReadBooksAsync(ShelfOf(restored)));
            Assert.Equal(new Book("book 1"), (await ShelfOf(restored).Newest(limit: 3)).Entries[^1].Value);
        });

        static IShelfGrain ShelfOf(IServiceProvider silo) =>
            silo.GetRequiredService<IGrainFactory>().GetGrain<IShelfGrain>("a");
    }

    private static Task SendAsync(IServiceProvider silo, string parcel, string label) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<IPostOfficeGrain>("a").Send(parcel, new(label));

    private static Task<string[]> ReadAsync(IServiceProvider silo, string parcel) =>
        silo.GetRequiredService<IGrainFactory>().GetGrain<IParcelGrain>(parcel).Read();

    private async Task BackUpAsync(IServiceProvider silo) => Assert.Equal(0, await new ShellSession(
        silo.GetRequiredService<IKeyValueStore>(), silo.GetRequiredService<IClusterAdministration>(),
        faults: null, nodes: null, new ShellOptions()).ExecuteAsync(["backup", Backup], Stream.Null));

    private async Task RunAsync(bool isRestored, Func<IServiceProvider, Task> work)
    {
        using IHost host = await SampleApplication.StartAsync(_folder, $"{isRestored}", add: silo => silo
            .AddParcels(isOpen: isRestored).AddOrleansRaftGrainStorage(AtomicCluster.Storage)
            .Configure<OrleansRaftSiloOptions>(options =>
                (options.RestoreFrom, options.Backup.KeyFile) = (isRestored ? Backup : null, null)));
        try
        {
            await work(host.Services);
        }
        finally
        {
            await host.StopAsync().WaitAsync(Wait.Deadline);
        }
    }
}
