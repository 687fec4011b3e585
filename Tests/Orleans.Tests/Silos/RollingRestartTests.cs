using System.Diagnostics;
using Orleans.Hosting;
using Orleans.Raft.Client;
using Orleans.Raft.Histories;
using Orleans.Raft.Linearizability;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Processes;
using Orleans.Raft.Silo;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Gracefully stops and restarts silo processes, one after the other, while clients use them.</summary>
[Collection(nameof(SharedSilos))]
[Trait(Tier.Name, Tier.All)]
public sealed class RollingRestartTests(SharedSilos shared, ITestOutputHelper output) : IDisposable
{
    /// <summary>
    /// A silo exits abruptly if it cannot stop in time. Allow plenty of time, because this machine may be slow.
    /// </summary>
    private static readonly string[] s_patient = ["--stop-within", "100"];

    private readonly string _directory = Directory.CreateTempSubdirectory("rolling-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>
    /// In a thorough run, silos and clients find each other through a database, as in production. Otherwise, or without
    /// a PostgreSQL server, the test uses the shared silos.
    /// </summary>
    [Fact]
    public async Task No_request_fails_while_all_silos_are_restarted_one_after_the_other()
    {
        if (!Effort.IsThorough || !PostgresServer.IsAvailable(out _))
        {
            SiloCluster running = await shared.TakeAsync();
            await RunAsync(running, client => client.UseGatewayHosts(running.Gateways), "a membership file");
            return;
        }
        await using PostgresServer server = await PostgresServer.StartAsync();
        string database = await server.CreatePooledDatabaseAsync("silos");
        await new ClusterDatabase(database).PrepareAsync(CancellationToken.None);
        using var silos = new SiloCluster(_directory, ["--clustering", "postgresql", "--database", database, .. s_patient]);
        silos.StartMissing();
        await silos.ReadyAsync();
        await RunAsync(silos, client => client.UseGatewaysOfDatabase(database), "PostgreSQL");
    }

    private async Task RunAsync(SiloCluster silos, Action<IClientBuilder> findGateways, string name)
    {
        await using StoreClient client = await StoreClient.ConnectAsync(findGateways);
        // These keys belong to two groups.
        var options = HistoryLoadOptions.For(await client.Administration.GetStatusAsync(), "W", "X", "Y", "x", "z");
        var load = new HistoryLoad(client.Store, options);
        await load.RunWhileAsync(Effort.Scaled(1_000), async answeredAsync =>
        {
            for (int silo = 0; silo < SiloCluster.Count; silo++)
            {
                await answeredAsync(Effort.Scaled(250));
                long start = Stopwatch.GetTimestamp();
                Task<int> stopping = silos.TerminateAsync(silo);
                // The load stays at full speed while the silo hands over its work.
                while (!stopping.IsCompleted) await answeredAsync(10);
                Assert.Equal(0, await stopping);
                TimeSpan stopped = Stopwatch.GetElapsedTime(start);
                silos.StartMissing();
                await silos.ReadyAsync();
                output.WriteLine($"time {SiloCluster.NameOf(silo)} by {name}: stopped in {stopped.TotalMilliseconds:F0} ms, "
                    + $"ready {Stopwatch.GetElapsedTime(start).TotalMilliseconds:F0} ms after the signal");
            }
            await answeredAsync(Effort.Scaled(250));
        });

        output.WriteLine($"time {load.Judge("rolling")}");
        IReadOnlyList<HistoryEntry> entries = load.History.Entries();
        Assert.All(entries, entry => Assert.Equal(OperationOutcome.Answered, entry.Outcome));
        double[] milliseconds = [.. entries
            .Select(entry => Stopwatch.GetElapsedTime(entry.InvokedAt, entry.ReturnedAt).TotalMilliseconds).Order()];
        output.WriteLine($"time rolling restart by {name}: {entries.Count} requests, none failed, p50 "
            + $"{milliseconds[milliseconds.Length / 2]:F1} ms, p99 {milliseconds[milliseconds.Length * 99 / 100]:F1} ms, "
            + $"slowest {milliseconds[^1]:F0} ms");
    }
}
