using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Restarts an application's silos like a platform that waits for readiness and for nothing else.</summary>
[Trait(Tier.Name, Tier.All)]
public sealed class RolloutTests : IAsyncLifetime
{
    private static readonly string[] Names = ["a", "b", "c"];

    private readonly ApplicationSilos _silos = new();
    private readonly int[] _seeds = [FreePort(), FreePort(), FreePort()];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task A_silo_that_is_ready_has_the_writes_that_it_missed()
    {
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(0, Names.Length).Select(StartAsync));
        foreach (IHost host in hosts) await AwaitReadinessAsync(host);
        for (int silo = hosts.Length - 1; silo >= 0; silo--)
        {
            IHost other = hosts[(silo + 1) % hosts.Length];
            await _silos.StopAsync(hosts[silo]);
            for (int i = 0; i < 8; i++) await other.Get<IKeyValueStore>().PutAsync($"{i}", new string('x', 500_000));
            LogIndex missed = AppliedBy(other);

            hosts[silo] = await StartAsync(silo);
            HealthReport ready = await AwaitReadinessAsync(hosts[silo]);
            Assert.True(AppliedBy(hosts[silo]) >= missed);
            Assert.Equal(HealthStatus.Healthy, ready.Entries["orleans-raft-caught-up"].Status);
        }
    }

    [Fact]
    public async Task A_second_silo_may_stop_only_when_the_first_is_back()
    {
        IHost[] hosts = await Task.WhenAll(Enumerable.Range(0, Names.Length).Select(StartAsync));
        OrleansRaftHealth health = hosts[2].Get<OrleansRaftHealth>();
        Assert.Null(await health.WaitUntilMayStopAsync());
        await _silos.StopAsync(hosts[1]);

        Task<string?> waiting = health.WaitUntilMayStopAsync();
        Assert.NotNull((await hosts[2].Get<Server.StopSurvey>().TakeAsync())!.Endangered);
        Assert.False(waiting.IsCompleted);
        await StartAsync(1);
        Assert.Null(await waiting);
    }

    private static LogIndex AppliedBy(IHost silo) =>
        silo.Get<SiloNodes>().FormedStore!.Find(new GroupId(1))!.Status.Applied;

    private static async Task<HealthReport> AwaitReadinessAsync(IHost silo)
    {
        HealthReport? report = null;
        await RaftTestCluster.WaitAsync("the silo is ready", async () =>
        {
            report = await silo.Get<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("ready"));
            return report.Status != HealthStatus.Unhealthy;
        });
        return report!;
    }

    private Task<IHost> StartAsync(int silo) => _silos.StartAsync(Names[silo], _seeds[silo], _seeds);
}
