using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Backups;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Applications with <c>Backup:To</c> and <c>RestoreFrom</c>.</summary>
public sealed class RestoreAtStartTests : IAsyncLifetime
{
    private readonly ApplicationSilos _silos = new();
    private readonly int[] _seeds = ReservedPorts.Next(3);

    private string Place => Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_new_cluster_is_restored_once_and_one_that_has_served_never()
    {
        IHost first = await StartAsync("first", Place);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        await WaitForBackupAsync(first);
        await _silos.StopAsync(first);

        IHost second = await _silos.StartAsync("second", options => options.RestoreFrom = Place);
        Assert.Equal("1", (await second.Get<IKeyValueStore>().ReadAsync("a"))?.Text);
        long endVersion = second.Get<RestoreAgreement>().EndVersion;
        Assert.InRange((await second.Get<IKeyValueStore>().Transaction().Put("a", "2").CommitAsync()).Versions[0] - endVersion, 1, 1000);
        await second.Get<IKeyValueStore>().DeleteAsync("a");
        await _silos.StopAsync(second);
        IHost other = await _silos.StartAsync("other");
        await other.Get<IKeyValueStore>().PutAsync("b", "1");
        await other.Get<IKeyValueStore>().DeleteAsync("b");
        await _silos.StopAsync(other);

        foreach (string served in new[] { "second", "other" })
        {
            IHost again = await _silos.StartAsync(served, options => options.RestoreFrom = Place);
            Assert.Null(await again.Get<IKeyValueStore>().ReadAsync("a"));
            Assert.Equal(served == "second" ? endVersion : 0, again.Get<RestoreAgreement>().EndVersion);
            await _silos.StopAsync(again);
        }
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_client_is_told_how_far_the_restore_is_and_connects_after_it()
    {
        IHost first = await StartAsync("first", Place);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        await WaitForBackupAsync(first);
        await _silos.StopAsync(first);
        string seeds = ReservedPorts.AsSeeds(_seeds[..1]);
        var told = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        Task<IHost> silo = _silos.StartAsync("s0",
            options => (options.Name, options.SeedPort, options.Seeds, options.RestoreFrom) = ("s0", _seeds[0], seeds, Place),
            parts => parts.UseOrleansRaft().Services.AddSingleton(services =>
            {
                StoreHost host = ActivatorUtilities.CreateInstance<StoreHost>(services);
                Func<string, IAsyncEnumerable<ArraySegment<BackupRow>>> read = host.ReadBackup!;
                host.ReadBackup = name => read(name).Where(async (_, token) =>
                {
                    await told.Task.WaitAsync(token);
                    return true;
                });
                return host;
            }));
        IHost client = await _silos.StartAsync(new HostBuilder().UseOrleansClient(builder => builder
            .Configure<ConnectionOptions>(connections => connections.OpenConnectionTimeout = RaftTestCluster.Deadline)
            .UseOrleansRaft(seeds, options => options.Client = RaftTestCluster.Patient).UseConnectionRetryFilter(async (failure, _) =>
            {
                if ($"{failure}".Contains("the restore has loaded 0 % of the backup", StringComparison.Ordinal)) told.TrySetResult();
                await Task.Yield();
                return !silo.IsFaulted;
            })));

        Assert.True(told.Task.IsCompleted);
        Assert.Equal("1", await client.Get<IKeyValueStore>().GetTextAsync("a"));
        await silo;
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_source_that_cannot_be_read_stops_the_start_until_it_is_corrected()
    {
        string key = _silos.DirectoryOf("key");
        await File.WriteAllTextAsync(key, Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        IHost first = await StartAsync("first", Place, key);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        await WaitForBackupAsync(first);
        await _silos.StopAsync(first);

        Assert.Contains("There is no folder", await RefusalAsync(options => options.RestoreFrom = Place + "-mistyped"));
        Assert.Contains("is encrypted", await RefusalAsync(options => options.RestoreFrom = Place));
        Assert.Contains("waits for its restore", await RefusalAsync(_ => { }));
        IHost second =
            await _silos.StartAsync("second", options => (options.RestoreFrom, options.Backup.KeyFile) = (Place, key));
        Assert.Equal("1", (await second.Get<IKeyValueStore>().ReadAsync("a"))?.Text);
    }

    [Fact]
    public async Task An_unfinished_restore_resumes_and_no_silo_serves_without_it()
    {
        IHost first = await StartAsync("first", Place);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        GoodBackup backup = await WaitForBackupAsync(first);
        await _silos.StopAsync(first);
        IHost interrupted = await _silos.StartAsync("second");
        await BackupRecords.Restore.TryWriteAsync(
            interrupted.Store(), null, new RestoreRecord(backup.Id, 1L << 50, HasEnded: false), default);
        await _silos.StopAsync(interrupted);

        Task? early = null;
        Assert.Contains("only a part of the backup", await RefusalAsync(_ => { }, silo => silo.UseOrleansRaft()
            .AddStartupTask((services, token) =>
            {
                early = services.GetRequiredService<IKeyValueStore>().PutAsync("early", "1", cancellationToken: token);
                return Task.CompletedTask;
            }, ServiceLifecycleStage.RuntimeInitialize)));
        IHost second = await _silos.StartAsync("second", options => options.RestoreFrom = Place);
        Assert.Equal("1", (await second.Get<IKeyValueStore>().ReadAsync("a"))?.Text);
        Assert.False(early!.IsCompletedSuccessfully);
        Assert.Null(await second.Get<IKeyValueStore>().ReadAsync("early"));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_without_a_source_that_starts_beside_silos_with_one_never_serves_the_empty_store()
    {
        IHost first = await StartAsync("first", Place);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        await WaitForBackupAsync(first);
        await _silos.StopAsync(first);

        Task<IHost>[] starts = [StartOfThreeAsync(0, Place), StartOfThreeAsync(1, Place), StartOfThreeAsync(2, null)];
        await Task.WhenAny(starts[2]);
        // It is refused, unless the restore has ended between two of its checks.
        if (starts[2].IsFaulted) Assert.Contains("RestoreFrom", starts[2].Exception!.Message, StringComparison.Ordinal);
        else Assert.Equal("1", (await (await starts[2]).Get<IKeyValueStore>().ReadAsync("a"))?.Text);
        IHost[] restored = await Task.WhenAll(starts[..2]);
        Assert.Equal("1", (await restored[0].Get<IKeyValueStore>().ReadAsync("a"))?.Text);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_host_that_finds_a_restore_unfinished_after_its_start_ends_as_failed()
    {
        IHost silo = await _silos.StartAsync("first");
        await BackupRecords.Restore.WriteAsync(silo.Store(), new RestoreRecord(null, 0, HasEnded: false), default);
        await _silos.StopAsync(silo);

        silo = await _silos.StartAsync("first", options => options.Recovering = true);

        await RaftTestCluster.WaitAsync("the host stops",
            () => silo.Get<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested);
        (int code, Environment.ExitCode) = (Environment.ExitCode, 0);
        Assert.Equal(1, code);
        Assert.Contains("waits for its restore", silo.Get<OrleansRaftHealth>().WhyNotLive);
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task No_restore_begins_while_another_silo_serves_the_empty_store()
    {
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(0, 3).Select(number => StartOfThreeAsync(number, null)));
        await _silos.StopAsync(hosts[0]);
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartOfThreeAsync(0, Place));
        Assert.Contains("has no RestoreFrom, and already serves", refusal.Message, StringComparison.Ordinal);
        Assert.Null((await BackupRecords.Restore.ReadAsync(hosts[1].Get<IKeyValueStore>(), default)).Record);
    }

    [Theory, Trait(Tier.Name, Tier.All)]
    [InlineData("RestoreFrom")]
    [InlineData("Follow")]
    public async Task A_store_is_not_filled_while_a_silo_without_data_serves_it(string setting)
    {
        string seeds = ReservedPorts.AsSeeds(_seeds[..1]);
        IHost storing = await _silos.StartAsync("s0", options => (options.Name, options.SeedPort, options.Seeds) = ("s0", _seeds[0], seeds));
        await _silos.StartAsync("guest", options => (options.Name, options.Seeds, options.StoresData) = ("guest", seeds, false));
        await _silos.StopAsync(storing);

        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => _silos.StartAsync("s0", options =>
        {
            (options.Name, options.SeedPort, options.Seeds) = ("s0", _seeds[0], seeds);
            if (setting == "Follow") options.Follow = Place;
            else options.RestoreFrom = Place;
        }));

        Assert.Contains($"guest has no {setting}, and already serves", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Backup:Evry=1m", "OrleansRaft:Backup:Evry is not a setting")]
    [InlineData("Backup=/backups", "OrleansRaft:Backup is not a setting")]
    [InlineData("Backup:Every=soon", "OrleansRaft:Backup:Every is 'soon'; it must be a time")]
    [InlineData("Backup:Keep=0", "OrleansRaft:Backup:Keep is '0'; it must be a number of backups")]
    [InlineData("Backup:To=s3://user:secret@bucket", "OrleansRaft:Backup:To: the destination of backups must be")]
    [InlineData("Backup:KeyFile=missing", "OrleansRaft:Backup:KeyFile: the key file 'missing' cannot be read")]
    [InlineData("RestoreAt=10m ago", "OrleansRaft:RestoreAt is '10m ago'; it must be a fixed time")]
    [InlineData("RestoreAt=2026-03-01 14:30", "OrleansRaft:RestoreAt is '2026-03-01T14:30:00Z'; it must be left out")]
    public void A_bad_setting_is_refused(string setting, string message)
    {
        using IHost host = new HostBuilder().ConfigureAppConfiguration(configuration =>
            Microsoft.Extensions.Configuration.CommandLineConfigurationExtensions.AddCommandLine(
                configuration, [$"OrleansRaft:{setting}"])).UseOrleans(silo => silo.UseOrleansRaft()).Build();
        Assert.StartsWith(message, Assert.Throws<OptionsValidationException>(
            () => host.Get<IOptions<OrleansRaftSiloOptions>>().Value).Message);
    }

    /// <summary>Kubernetes links each name to <c>..data/NAME</c>, and <c>..data</c> to a hidden folder.</summary>
    [UnixFact, Trait(Tier.Name, Tier.All)]
    public async Task Backups_and_their_key_are_reached_through_links_as_on_a_Kubernetes_volume()
    {
        string volume = _silos.DirectoryOf("volume"), key = Path.Combine(volume, "key");
        string data = Directory.CreateDirectory(Path.Combine(volume, "..2030_01_01")).FullName;
        Directory.CreateSymbolicLink(Path.Combine(volume, "..data"), "..2030_01_01");
        await File.WriteAllTextAsync(Path.Combine(data, "key"), new string('a', 64));
        File.CreateSymbolicLink(key, "..data/key");
        IHost first = await StartAsync(
            "first", Directory.CreateSymbolicLink(_silos.DirectoryOf("link"), Place).FullName, key);
        await WaitForBackupAsync(first);
        await first.Get<IKeyValueStore>().PutAsync("a", "1");
        await WaitForBackupAsync(first);
        await _silos.StopAsync(first);
        string[] files =
            [.. Directory.GetFiles(Place, "*.bak", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];
        foreach (string file in files)
        {
            string name = Path.GetFileName(file);
            File.Copy(file, Path.Combine(data, name));
            File.CreateSymbolicLink(Path.Combine(volume, name), $"..data/{name}");
        }
        // The backups that this one builds on are beside its target.
        string latest = File.CreateSymbolicLink(_silos.DirectoryOf("latest.bak"), files[^1]).FullName;

        foreach ((int number, string source) in new[] { volume, latest }.Index())
        {
            IHost restored = await _silos.StartAsync(
                $"restored-{number}", options => (options.RestoreFrom, options.Backup.KeyFile) = (source, key));
            Assert.Equal("1", (await restored.Get<IKeyValueStore>().ReadAsync("a"))?.Text);
        }
        // A link to nothing is not passed over for an older backup.
        File.Delete(Path.Combine(data, Path.GetFileName(files[^1])));
        Assert.Contains(Path.GetFileName(files[^1]),
            await RefusalAsync(options => (options.RestoreFrom, options.Backup.KeyFile) = (volume, key)));
    }

    /// <summary>Waits for a good backup whose moment is after now.</summary>
    internal static async Task<GoodBackup> WaitForBackupAsync(IHost host)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        GoodBackup? good = null;
        await RaftTestCluster.WaitAsync("there is a new backup", async () => (good =
            (await BackupRecords.Schedule.ReadAsync(host.Get<IKeyValueStore>(), default)).Record?.Good)?.Moment > now);
        return good!;
    }

    private Task<IHost> StartAsync(string folder, string place, string? key = null) =>
        _silos.StartAsync(folder, options =>
        (options.RestoreFrom, options.Backup.To, options.Backup.KeyFile, options.Backup.Every, options.BeginEmpty) =
            (place, place, key, TimeSpan.FromSeconds(1), Evidence.EmptySourceWaiver));

    private Task<IHost> StartOfThreeAsync(int number, string? source) => _silos.StartAsync($"s{number}", options =>
        (options.Name, options.SeedPort, options.Seeds, options.RestoreFrom) =
            ($"s{number}", _seeds[number], ReservedPorts.AsSeeds(_seeds), source));

    private async Task<string> RefusalAsync(
        Action<OrleansRaftSiloOptions> configure, Action<ISiloBuilder>? parts = null) =>
        (await Assert.ThrowsAnyAsync<Exception>(() => _silos.StartAsync("second", configure, parts))).Message;
}
