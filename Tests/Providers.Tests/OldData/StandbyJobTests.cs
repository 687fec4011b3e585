using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The <see cref="SampleApplication"/> has every step that a standby must find by name and hold back.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class StandbyJobTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("jobs-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_durable_job_that_the_first_cluster_could_not_finish_runs_after_the_promotion()
    {
        Directory.CreateDirectory(Path.Combine(_folder, "backups"));
        (Guid old, Guid fresh) = (Guid.NewGuid(), Guid.NewGuid());
        Recorders.Of(old).Before = _ => throw new InvalidOperationException("Not in this region.");
        using (IHost first = await StartAsync("first", follows: false))
        {
            await ScheduleAsync(first, old);
            DurableJobsOptions jobs = first.Services.GetRequiredService<IOptions<DurableJobsOptions>>().Value;
            Assert.Null(jobs.ShouldRetry(null!, new UnavailableException("Refused.")));
            await Wait.UntilAsync(() => TryRunAsync(first, "demote"));
            Assert.NotNull(jobs.ShouldRetry(null!, new UnavailableException("Refused.")));
            await first.StopAsync().WaitAsync(Wait.Deadline);
        }
        Recorders.Of(old).Before = _ => Task.CompletedTask;
        using IHost standby = await StartAsync("standby", follows: true);
        try
        {
            await Wait.UntilAsync(() => TryRunAsync(standby, "promote"));

            Assert.Single(await Recorders.Of(old).NextAsync(1));
            await ScheduleAsync(standby, fresh);
            Assert.Equal([1], await Recorders.Of(fresh).NextAsync(1));
        }
        finally
        {
            await standby.StopAsync();
        }
    }

    [Fact]
    public async Task Staged_calls_that_the_first_cluster_has_left_take_effect_once_after_the_promotion()
    {
        Directory.CreateDirectory(Path.Combine(_folder, "backups"));
        using (IHost first = await StartAsync("first", follows: false))
        {
            foreach (string label in (string[])["delivered", "fragile", "behind"]) await SendAsync(first, label);
            await Wait.UntilAsync(async () => await ReadAsync(first) is ["delivered"]);
            await Wait.UntilAsync(() => TryRunAsync(first, "demote"));
            await first.StopAsync().WaitAsync(Wait.Deadline);
        }
        using IHost standby = await StartAsync("standby", follows: true);
        try
        {
            await Wait.UntilAsync(() => TryRunAsync(standby, "promote"));
            await Wait.UntilAsync(() => !standby.Services.GetRequiredService<ServingDriver>().State.AwaitsApplication);

            await Wait.UntilAsync(async () => await ReadAsync(standby) is [_, _, _, ..]);
            await SendAsync(standby, "new");
            await Wait.UntilAsync(async () => await ReadAsync(standby) is [.., "new"]);
            Assert.Equal(["delivered", "fragile", "behind", "new"], await ReadAsync(standby));
        }
        finally
        {
            await standby.StopAsync();
        }

        static Task SendAsync(IHost host, string label) =>
            host.Services.GetRequiredService<IGrainFactory>().GetGrain<IPostOfficeGrain>("a").Send("a", new(label));

        static Task<string[]> ReadAsync(IHost host) =>
            host.Services.GetRequiredService<IGrainFactory>().GetGrain<IParcelGrain>("a").Read();
    }

    private static async Task ScheduleAsync(IHost host, Guid id) =>
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IJobGrain>(id).Schedule(TimeSpan.Zero);

    /// <summary>The commands are refused until the first backup is written, or loaded.</summary>
    private static async Task<bool> TryRunAsync(IHost host, string command) => await new ShellSession(
        host.Services.GetRequiredService<IKeyValueStore>(), host.Services.GetRequiredService<IClusterAdministration>(),
        faults: null, nodes: null, new ShellOptions()).ExecuteAsync([command, "--yes"], Stream.Null) == 0;

    private Task<IHost> StartAsync(string data, bool follows) => SampleApplication.StartAsync(_folder, data, add: silo => silo
        .AddParcels(isOpen: follows)
        .Configure<DurableJobsOptions>(jobs => jobs.ShouldRetry = (_, failure) =>
            failure is InvalidOperationException ? DateTimeOffset.UtcNow.AddSeconds(1) : null)
        .Configure<OrleansRaftSiloOptions>(options =>
        {
            (options.Backup.To, options.Follow) = (options.RestoreFrom, follows ? options.RestoreFrom : null);
            (options.RestoreFrom, options.Backup.KeyFile, options.Backup.Continuous) = (null, null, true);
        }));
}
