using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Several clusters around one destination, and planned ends. The simulator draws the other histories.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class LineageTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();

    private string Place => Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_copy_of_a_store_with_scheduled_backups_gets_its_own_folder_and_both_clusters_say_so()
    {
        IHost first = await StartScheduledAsync("first");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await _silos.StopAsync(first);
        foreach (string path in Directory.GetFileSystemEntries(_silos.DirectoryOf("first"), "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(_silos.DirectoryOf("copy"), Path.GetRelativePath(_silos.DirectoryOf("first"), path));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            if (File.Exists(path)) File.Copy(path, target);
            else Directory.CreateDirectory(target);
        }
        first = await StartScheduledAsync("first");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        Guid store = (await BackupRecords.Schedule.ReadAsync(first.Store(), default)).Record!.Store;
        Assert.Contains("another cluster still runs", await RefusalAsync("staging", Path.Combine(Place, $"{store:N}")));

        IHost copy = await StartScheduledAsync("copy");

        foreach (IHost host in new[] { first, copy })
        {
            await RaftTestCluster.WaitAsync("the health names the other history",
                () => host.Get<OrleansRaftHealth>().WhyNotBackedUp?.Contains("several timelines", StringComparison.Ordinal) == true);
        }
        Assert.Contains("lineage problem=", await first.RunAsync(["backups"]));
        Assert.Contains("name the folder of one", await RefusalAsync("third"));
        Guid unwanted = (await BackupRecords.Schedule.ReadAsync(copy.Store(), default)).Record!.Store;
        await _silos.StopAsync(copy);
        Directory.Move(Path.Combine(Place, $"{unwanted:N}"), _silos.DirectoryOf("unwanted"));
        await RaftTestCluster.WaitAsync("the contest ends", () => first.Get<OrleansRaftHealth>().WhyNotBackedUp is null);
    }

    [Fact]
    public async Task A_lone_silo_continues_the_backups_of_one_that_is_down_only_with_the_folder_in_its_refusal()
    {
        IHost first = await StartScheduledAsync("first");
        await first.Store().PutAsync("a", "1");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await _silos.StopAsync(first);

        string refusal = await RefusalAsync("second");

        Assert.Contains("if this is a test cluster, give it another Backup:To", refusal);
        string folder = refusal.Split("for one start set RestoreFrom to ")[1].Split('\'')[1];
        IHost recovered = await StartScheduledAsync("second", folder);
        Assert.Equal("1", (await recovered.Store().ReadAsync("a"))?.Text);
    }

    [Fact]
    public async Task Three_silos_that_stop_together_ship_what_their_grains_save()
    {
        int[] seeds = ReservedPorts.Next(3);
        IHost[] hosts = await Task.WhenAll(seeds.Select(port => _silos.StartAsync($"s{port}", options =>
        {
            (options.Name, options.SeedPort, options.Seeds) = ($"s{port}", port, ReservedPorts.AsSeeds(seeds));
            (options.Backup.To, options.Backup.Continuous) = (Place, true);
        })));
        await RestoreAtStartTests.WaitForBackupAsync(hosts[0]);
        for (int id = 0; id < 9; id++) await hosts[id % 3].Get<IGrainFactory>().GetGrain<IDraftGrain>(id).Type("saved");

        await Task.WhenAll(hosts.Select(host => _silos.StopAsync(host)));

        IHost restored = await _silos.StartAsync("restored", options => options.RestoreFrom = Place);
        for (int id = 0; id < 9; id++) Assert.Equal("saved", await restored.Get<IGrainFactory>().GetGrain<IDraftGrain>(id).Type(""));
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_demotion_warns_without_a_standby_names_its_caller_and_ships_what_grains_save()
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        await RestoreAtStartTests.WaitForBackupAsync(first);
        Assert.Contains("Warning", await first.RunAsync(["demote"]));
        IHost standby = await _silos.StartStandbyAsync("standby", Place);
        await RaftTestCluster.WaitAsync("the first cluster knows its standby",
            async () => !(await first.RunAsync(["demote"])).Contains("Warning", StringComparison.Ordinal));
        await first.Draft().Type("saved");

        await first.RunAsync(["demote", "--yes"]);

        Assert.Contains(Environment.MachineName, first.Get<ServingDriver>().State.Retirement!.Caller);
        await standby.RunAsync(["promote", "--yes", "--this-history"]);
        await RaftTestCluster.WaitAsync("the application starts", () => standby.Get<AlarmBell>().HasStarted);
        Assert.Equal("saved", await standby.Draft().Type(""));
    }

    [Fact]
    public async Task A_lost_region_with_the_seeds_of_its_promoted_standby_must_name_a_folder()
    {
        IHost first = await _silos.StartShippingAsync("first", Place);
        IHost standby = await _silos.StartStandbyAsync("standby", Place, shipsTo: Place);
        await standby.CatchUpWithAsync(first);
        Guid store = (await BackupRecords.Schedule.ReadAsync(first.Store(), default)).Record!.Store;
        await RaftTestCluster.WaitAsync("the seeds are recorded", () => File.Exists(Path.Combine(Place, $"{store:N}", OwnFolder.Anchor)));
        await _silos.StopAsync(first);
        await standby.RunAsync(["promote", "--yes"]);
        await RaftTestCluster.WaitAsync("the application starts", () => standby.Get<AlarmBell>().HasStarted);
        await RestoreAtStartTests.WaitForBackupAsync(standby);
        await _silos.StopAsync(standby);

        string refusal = await RefusalAsync("returned");
        Assert.Contains("have the same seeds", refusal);
        Assert.Contains("for one start set RestoreFrom", refusal);
        Assert.Contains("empty this one's data directories, and set Follow", refusal);
        IHost emptied = await _silos.StartStandbyAsync("emptied", Place);
        await emptied.WaitForStatusAsync("state=following");
    }

    /// <summary>In the sample, a store has put a. A second was restored from it, and has put b. Both shipped continuously.</summary>
    [Fact]
    public async Task A_destination_of_the_fourth_release_is_restored_and_followed()
    {
        await using Stream packed = typeof(LineageTests).Assembly.GetManifestResourceStream("0.4.0-destination.tar.gz")!;
        await using var unpacked = new GZipStream(packed, CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(unpacked, Place, overwriteFiles: false);

        IHost restored = await _silos.StartAsync("restored", options => options.RestoreFrom = Place);
        IHost standby = await _silos.StartStandbyAsync("standby", Place, shipsTo: Place);
        await standby.WaitForStatusAsync("state=following");
        await standby.RunAsync(["promote", "--yes"]);

        foreach (IHost host in new[] { restored, standby })
            Assert.Equal(("1", "2"), ((await host.Store().ReadAsync("a"))?.Text, (await host.Store().ReadAsync("b"))?.Text));
    }

    private Task<IHost> StartScheduledAsync(string folder, string? source = null) => _silos.StartAsync(folder,
        options => (options.RestoreFrom, options.Backup.To, options.Backup.Every, options.BeginEmpty) =
            (source ?? Place, Place, TimeSpan.FromSeconds(1), Evidence.EmptySourceWaiver));

    private async Task<string> RefusalAsync(string folder, string? source = null) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => StartScheduledAsync(folder, source))).Message;
}
