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
        var survey = hosts[2].Get<Server.StopSurvey>();
        await RaftTestCluster.WaitAsync("the silo may stop", async () => await survey.FindEndangeredAsync(survey.DescribeReplicas()) is null);
        // Silos that answer, but lack committed entries, do not count.
        Assert.NotNull(await survey.FindEndangeredAsync([.. survey.DescribeReplicas().Select(peer => peer with { Commit = ulong.MaxValue })]));

        await _silos.StopAsync(hosts[1]);
        await hosts[2].Get<IKeyValueStore>().PutAsync("a", "1");
        LogIndex missed = AppliedBy(hosts[2]);
        Assert.NotNull(await survey.FindEndangeredAsync(survey.DescribeReplicas()));

        hosts[1] = await StartAsync(1);
        await RaftTestCluster.WaitAsync("the silo may stop", async () => await hosts[2].Get<OrleansRaftHealth>().WaitUntilMayStopAsync() is null);
        Assert.True(AppliedBy(hosts[1]) >= missed);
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
