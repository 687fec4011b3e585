using System.Text;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Starts clusters of one silo that ship or follow a continuous backup, and operates them.</summary>
internal static class ContinuousSilos
{
    public static Task<IHost> StartShippingAsync(this ApplicationSilos silos, string folder, string? place, bool isContinuous = true) =>
        silos.StartAsync(folder, options => (options.Backup.To, options.Backup.Continuous) = (place, isContinuous), AddApplication);

    /// <param name="shipsTo">Where the standby ships its own changes once it is promoted.</param>
    public static Task<IHost> StartStandbyAsync(this ApplicationSilos silos, string folder, string place, string? shipsTo = null) =>
        silos.StartAsync(folder,
            options => (options.Follow, options.Backup.To, options.Backup.Continuous) = (place, shipsTo, shipsTo is not null), AddApplication);

    public static IKeyValueStore Store(this IHost host) => host.Get<IKeyValueStore>().ForProviders();

    public static IAlarmGrain Alarm(this IHost host, int id = 0) => host.Get<IGrainFactory>().GetGrain<IAlarmGrain>(id);

    /// <summary>Runs a command of the shell that must end with the given exit code, and returns its output.</summary>
    public static async Task<string> RunAsync(this IHost host, string[] command, int exitCode = 0)
    {
        using var output = new MemoryStream();
        var session = new ShellSession(host.Store(), host.Get<IClusterAdministration>(), faults: null, nodes: null, new ShellOptions());
        int code = await session.ExecuteAsync(command, output);
        string text = Encoding.UTF8.GetString(output.ToArray());
        Assert.True(code == exitCode, $"{string.Join(' ', command)} has ended with {code}: {text}");
        return text;
    }

    /// <summary><c>status</c> leaves out the lines of backups if the store is slow to answer.</summary>
    public static Task WaitForStatusAsync(this IHost host, string pattern) => RaftTestCluster.WaitAsync(
        $"the status matches {pattern}", async () => Regex.IsMatch(await host.RunAsync(["status", "--health"]), pattern));

    public static async Task<HealthReportEntry> BackupHealthAsync(this IHost host) =>
        (await host.Get<HealthCheckService>().CheckHealthAsync()).Entries["orleans-raft-backup"];

    /// <summary>Waits until the standby holds a key, which is written now, and so all writes before it.</summary>
    public static async Task CatchUpWithAsync(this IHost standby, IHost first)
    {
        string key = $"mark-{Guid.NewGuid():N}";
        await first.Store().PutAsync(key, "1");
        KvClient inside = standby.Get<ServingDriver>().Client;
        await RaftTestCluster.WaitAsync("the standby has caught up", async () =>
            (await BackupRecords.Standby.ReadAsync(inside, default)).Record?.Moment is not null && await inside.ReadAsync(key) is not null);
    }

    public static void AddApplication(ISiloBuilder silo) => silo.UseOrleansRaft()
        .Configure<ReminderOptions>(reminders => reminders.MinimumReminderPeriod = AlarmGrain.Period)
        .AddStartupTask((services, _) => Task.FromResult(services.GetRequiredService<AlarmBell>().HasStarted = true))
        .Services.AddSingleton<AlarmBell>();
}
