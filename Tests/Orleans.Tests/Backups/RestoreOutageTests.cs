using Microsoft.Extensions.Hosting;
using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Each of three silos has the only replica of one group. The last one, which has the restore's record, is down, and others start
/// without <c>RestoreFrom</c>.
/// </summary>
public sealed class RestoreOutageTests : IAsyncLifetime
{
    /// <summary>Belongs to the first silo's group.</summary>
    private const string Key = "0";

    private readonly ApplicationSilos _silos = new();
    private readonly int[] _seeds = ReservedPorts.Next(3);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _silos.DisposeAsync();

    [Fact]
    public async Task Silos_serve_a_store_that_was_never_restored_also_one_without_rows()
    {
        IHost[] hosts = await StartAllAsync();
        await hosts[0].Get<IKeyValueStore>().PutAsync(Key, "1");

        foreach (IHost host in await RestartTwoAsync(hosts))
            await host.Get<ServingDriver>().UntilAsync(state => state is { HasLeaders: true, Phase: > ServingPhase.Standby }, default)
                .WaitAsync(RaftTestCluster.Deadline);

        Assert.Equal("1", await (await _silos.ConnectAsync(_seeds[..2])).Get<IKeyValueStore>().GetTextAsync(Key));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public async Task A_silo_serves_nothing_of_an_interrupted_restore()
    {
        IHost[] hosts = await StartAllAsync();
        Assert.True(await DescribeReplica(hosts[2]).LacksRecord());
        await using (KvClient client = hosts[0].Get<SiloStore>().CreateRestoreClient())
        {
            using var source = new BackupSource(await BackUpAsync(), null);
            await BackupRecords.Restore.WriteAsync(client, new RestoreRecord(null, 0, HasEnded: false), default);
            var restore = new ClusterRestore(client, (await source.OpenLatestAsync(null, TimeProvider.System.GetUtcNow(), default))!);
            await restore.FillAsync(await restore.PrepareAsync(default), progress: null, default);
        }
        Assert.False(await DescribeReplica(hosts[2]).LacksRecord());

        IHost restarted = (await RestartTwoAsync(hosts))[0];

        await RaftTestCluster.WaitAsync("the silo has its part of the backup",
            () => restarted.Get<SiloNodes>().DataReplicas.Any(replica => replica.KeyValueBytes > 0));
        await restarted.Get<ServingDriver>().ProveAsync(default);
        Assert.False(restarted.Get<ServingDriver>().State.IsProven);
        await RaftTestCluster.WaitAsync("the silo says why it holds requests back", () =>
            Task.FromResult(restarted.Get<SiloNodes>().Host.Gate.WhyHeldBack?.Contains("cannot be decided yet", StringComparison.Ordinal) == true));
    }

    private static ServedProof.LocalReplica DescribeReplica(IHost host) => ServedProof.Describe(host.Get<SiloNodes>().DataReplicas.Single());

    private async Task<string> BackUpAsync()
    {
        string place = Directory.CreateDirectory(_silos.DirectoryOf("backups")).FullName;
        IHost first = await _silos.StartAsync("first", options => (options.Backup.To, options.Backup.Every) = (place, TimeSpan.FromSeconds(1)));
        await first.Get<IKeyValueStore>().PutAsync(Key, "1");
        await RestoreAtStartTests.WaitForBackupAsync(first);
        await _silos.StopAsync(first);
        return place;
    }

    private Task<IHost[]> StartAllAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(number => StartAsync(number, isOutage: false)));

    private async Task<IHost[]> RestartTwoAsync(IHost[] hosts)
    {
        // The meta group forms with three replicas, and shrinks to one. A kill in between could leave it without a majority.
        await RaftTestCluster.WaitAsync("the meta group has one replica",
            () => hosts.Count(host => host.Get<SiloNodes>().FormedStore!.OwnGroups.Contains(GroupId.Meta)) == 1);
        await Task.WhenAll(hosts.Select(host => _silos.StopAsync(host, isOrderly: false)));
        return await Task.WhenAll(StartAsync(0, isOutage: true), StartAsync(1, isOutage: true));
    }

    /// <param name="isOutage">The start then does not wait, and the calls that cannot succeed end soon.</param>
    private Task<IHost> StartAsync(int number, bool isOutage) => _silos.StartAsync($"s{number}", options =>
        (options.Name, options.SeedPort, options.Seeds, options.Recovering) = ($"s{number}", _seeds[number], ReservedPorts.AsSeeds(_seeds), isOutage),
        silo => silo.UseOrleansRaft().Configure<OrleansRaftOptions>(store =>
        {
            store.Groups = 3;
            store.Controller = store.Controller with { Placement = store.Controller.Placement with { ReplicaCount = 1 } };
            if (isOutage) store.Client = store.Client with { Timeout = TimeSpan.FromSeconds(1) };
        }));
}
