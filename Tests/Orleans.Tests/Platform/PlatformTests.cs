using Orleans.Raft.Backups;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Real processes come and go under steady calls, and nobody runs kv.</summary>
[Collection(nameof(PlatformTests))]
[CollectionDefinition(nameof(PlatformTests), DisableParallelization = true)]
[Trait(Tier.Name, Tier.Thorough)]
public sealed class PlatformTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly CounterPlatform _platform = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine($"time: {_platform.Summary}");
        await _platform.DisposeAsync();
    }

    [Fact]
    public async Task Every_silo_is_replaced_by_an_empty_one()
    {
        await _platform.BeginAsync(silos: 3);

        // Stop first, with the old name and the old seat.
        await _platform.StopAsync("s0");
        Directory.Delete(_platform.DirectoryOf("s0"), recursive: true);
        await _platform.StartAsync("s0", _platform.Seeds[0]);

        // Stop first, with a new name and a seat that is not listed.
        await _platform.StopAsync("s1");
        await _platform.StartAsync("n1");

        // Start first. The last original seed is gone after this, so the table must have moved.
        await _platform.StartAsync("n2");
        await _platform.StopAsync("s2");

        if (Effort.IsThorough)
        {
            await _platform.ReachAsync("n2", "Healthy");
            Assert.Equal(["n1", "n2", "s0"], await _platform.AskAsync(async client =>
            {
                IReadOnlyList<NodeStatus> nodes = [];
                await RaftTestCluster.WaitAsync("the old names are forgotten", async () =>
                    (nodes = (await client.Get<IClusterAdministration>().GetStatusAsync()).Nodes).Count == 3);
                return nodes.Select(node => node.Node.Value).Order().ToArray();
            }));
        }
        await _platform.CheckAsync();
    }

    [Fact]
    public async Task Another_silo_goes_on_with_the_backups_and_all_grains_return_when_all_disks_are_lost()
    {
        string place = Directory.CreateDirectory(_platform.DirectoryOf("backups")).FullName;
        string[] settings =
            [$"OrleansRaft:Backup:To={place}", "OrleansRaft:Backup:Every=1s", $"OrleansRaft:RestoreFrom={place}"];
        await _platform.BeginAsync(silos: 3, settings[..^1]);
        await _platform.StopAsync(await _platform.AskAsync(async client =>
        {
            await RestoreAtStartTests.WaitForBackupAsync(client);
            return (await BackupRecords.Schedule.ReadAsync(client.Get<IKeyValueStore>(), default)).Record!.Writer!;
        }));

        await _platform.DestroyAsync(() => _platform.AskAsync(RestoreAtStartTests.WaitForBackupAsync));

        await _platform.BeginAsync(silos: 3, settings);
        await _platform.CheckAsync();
    }

    [Fact]
    public async Task Silos_without_data_are_killed_and_the_store_notices_nothing()
    {
        await _platform.BeginAsync(silos: 3);
        string[] guests = ["g0", "g1", "g2"];
        await Task.WhenAll(guests.Select(name => _platform.StartAsync(name, null, "OrleansRaft:StoresData=false")));

        await _platform.KillAsync(guests);

        Assert.DoesNotContain(guests, name => Directory.Exists(_platform.DirectoryOf(name)));
        Assert.Equal(["s0", "s1", "s2"], (await _platform.StatusAsync()).Nodes.Select(node => node.Node.Value).Order());
        await _platform.ReachAsync("s0", "Healthy");
        await _platform.CheckAsync();
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Two_of_five_silos_stop_at_once_with_100_MB()
    {
        // The limit is long, because this machine may be slow. The time that the stop took is printed.
        await _platform.BeginAsync(silos: 5, "OrleansRaft:StopWithin=100", "shutdownTimeoutSeconds=150");
        byte[] value = new byte[500_000];
        await _platform.AskAsync(async client =>
        {
            for (int i = 0; i < 200; i++) await client.Get<IKeyValueStore>().PutAsync(KeyOf(i), value);
            return true;
        });
        long start = TimeProvider.System.GetTimestamp();

        string log = await _platform.StopAsync("s0", "s1");

        output.WriteLine($"time: the stop took {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s");
        // On a slow machine, other silos may have seemed to be down earlier.
        Assert.DoesNotContain(log.Split('\n'), line => line.Contains("majority", StringComparison.Ordinal)
            && !line.Contains(" is down: ", StringComparison.Ordinal) && !line.Contains(" reaches no ", StringComparison.Ordinal));
        Assert.Equal(200, await _platform.AskAsync(async client => (await Task.WhenAll(Enumerable.Range(0, 200)
            .Select(i => client.Get<IKeyValueStore>().GetAsync(KeyOf(i))))).Count(row => row is not null)));
        await _platform.ReachAsync("s2", "Degraded");
        await _platform.ReachAsync("s2", "Healthy");
        output.WriteLine($"time: whole after {TimeProvider.System.GetElapsedTime(start).TotalSeconds:F1} s");
        await _platform.CheckAsync();

        static byte[] KeyOf(int number) => [(byte)"#A[z"[number % 4], (byte)number];
    }

    /// <summary>
    /// The silos are killed, because the wait for a silo that has announced its stop is 40 s whatever the settings.
    /// <c>SelfRepairTests</c> has those restarts, in simulated time.
    /// </summary>
    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task Restarts_copy_nothing()
    {
        const string Patient = "OrleansRaft:GoneAfter=86400";
        string before = await BeginWithFourAsync(Patient);

        await _platform.KillAsync("s0");
        await _platform.StartAsync("s0", _platform.Seeds[0], Patient);
        Assert.Equal(before, await ReplicasAsync());

        await _platform.KillAsync("s0", "s1", "s2", "s3");
        await Task.WhenAll(Enumerable.Range(0, 4).Select(number =>
            _platform.StartAsync($"s{number}", number < 3 ? _platform.Seeds[number] : null, Patient)));
        Assert.Equal(before, await ReplicasAsync());
        await _platform.CheckAsync();
    }

    [Fact, Trait(Tier.Name, Tier.Thorough)]
    public async Task A_killed_silo_is_rebuilt_and_forgotten()
    {
        await BeginWithFourAsync("OrleansRaft:GoneAfter=45", "OrleansRaft:ForgetAfter=50");
        await _platform.KillAsync("s1");
        await RaftTestCluster.WaitAsync("s1 is forgotten",
            async () => (await _platform.StatusAsync()).Nodes.Count == 3);
        Assert.DoesNotContain("s1", await ReplicasAsync());
        await _platform.ReachAsync("s0", "Healthy");
        await _platform.CheckAsync();
    }

    /// <summary>Returns the replicas, once the fourth silo has its share.</summary>
    private async Task<string> BeginWithFourAsync(params string[] settings)
    {
        await _platform.BeginAsync(silos: 4, settings);
        string replicas = "";
        await RaftTestCluster.WaitAsync("the replicas are spread", async () =>
            (replicas = await ReplicasAsync()).Split("s3").Length == 4 && !replicas.Contains("Learner")
                && !replicas.Contains("going") && !replicas.Contains("coming"));
        return replicas;
    }

    private async Task<string> ReplicasAsync() => string.Join(' ', (await _platform.StatusAsync()).Members
        .Where(group => group.Descriptor.Group != GroupId.Meta).SelectMany(group => group.Descriptor.Replicas)
        .Select(replica => $"{replica.Id}:{replica.Node}:{replica.Role}"));
}
