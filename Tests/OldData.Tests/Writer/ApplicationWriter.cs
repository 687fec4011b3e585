using System.Security.Cryptography;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.OldData.Tests;

/// <summary>Writes the folder <c>application</c> of an archive.</summary>
internal sealed class ApplicationWriter(string release, string folder)
{
    /// <summary>
    /// The archive's membership table keeps these ports. They lie below those of the tests, so a silo that looks for
    /// its former neighbours finds nobody.
    /// </summary>
    private const int FirstPort = 11_900;

    private bool HasStandbys => StoreWriter.IsAtLeast(release, "0.4.0");

    public static Task WriteAsync(string release, string folder) => new ApplicationWriter(release, folder).WriteAsync();

    private async Task WriteAsync()
    {
        if (HasStandbys) await RunFormerClusterAsync();
        IHost[] silos = await StartAsync(SampleApplication.Silos, FirstPort, follows: HasStandbys);
        if (HasStandbys) await RunAsync(silos[0], "promote", "--yes");
        IServiceProvider silo = silos[0].Services;
        // Indexes, histories and feeds begin in the background.
        await Task.Delay(TimeSpan.FromSeconds(5));
        await SampleApplication.WriteAsync(silo, release, "early");
        await SampleStore.CauseSnapshotsAsync(silo.GetRequiredService<IKeyValueStore>());
        await SampleApplication.WriteAsync(silo, release, "late");
        await File.WriteAllLinesAsync(
            Path.Combine(folder, "contents.txt"), await SampleApplication.DescribeAsync(silo, release));
        await RunAsync(silos[0], "backup", Path.Combine(folder, "full.bak"));
        // The stop of 0.4.0 does not wait until the last writes are shipped.
        await Task.Delay(TimeSpan.FromSeconds(5));
        await StopAsync(silos);
    }

    /// <summary>The silos replace this cluster as its standby, which leaves a lineage and the records of
    /// both.</summary>
    private async Task RunFormerClusterAsync()
    {
        await File.WriteAllTextAsync(
            Path.Combine(folder, "backup.key"), Convert.ToBase64String(RandomNumberGenerator.GetBytes(32)));
        IHost[] former = await StartAsync(["former"], FirstPort + 10, follows: false);
        await former[0].Services.GetRequiredService<IKeyValueStore>().PutAsync("former", "before the promotion");
        await RunAsync(former[0], "demote", "--yes");
        await StopAsync(former);
        Directory.Delete(Path.Combine(folder, "former"), recursive: true);
    }

    private async Task<IHost[]> StartAsync(string[] names, int firstPort, bool follows)
    {
        int[] seeds = [.. Enumerable.Range(firstPort, names.Length)];
        IHost[] silos = [.. names.Select((name, i) =>
        {
            Dictionary<string, string?> settings =
                SampleApplication.Settings(folder, name, seeds[i] + names.Length, seeds[i], seeds);
            if (name == "b" && StoreWriter.IsAtLeast(release, "0.3.0")) settings["Engine"] = "Memory";
            if (HasStandbys)
            {
                settings["Backup:To"] = Directory.CreateDirectory(Path.Combine(folder, "backups")).FullName;
                settings["Backup:KeyFile"] = Path.Combine(folder, "backup.key");
                settings["Backup:Continuous"] = "true";
            }
            if (follows) settings["Follow"] = settings["Backup:To"];
            return SampleApplication.Build(release, settings,
                silo => silo.ConfigureLogging(log => log.AddConsole().SetMinimumLevel(LogLevel.Error)));
        })];
        await Task.WhenAll(silos.Select(silo => Task.Run(() => silo.StartAsync())));
        return silos;
    }

    private static Task RunAsync(IHost silo, params string[] words) => StoreWriter.RunAsync(
        silo.Services.GetRequiredService<IKeyValueStore>(), silo.Services.GetService<IClusterAdministration>(), words);

    private static Task StopAsync(IHost[] silos) => Task.WhenAll(silos.Select(async silo =>
    {
        await silo.StopAsync();
        await ((IAsyncDisposable)silo).DisposeAsync();
    }));
}
