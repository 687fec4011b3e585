using System.Diagnostics;
using System.Text;
using Orleans.Raft.Client;
using Orleans.Raft.Core;
using Orleans.Raft.Histories;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Kills silo processes while clients use them, and checks that no acknowledged write is lost.</summary>
internal static class SiloKills
{
    /// <summary>Kills silos one at a time under load, and checks the history.</summary>
    /// <param name="name">Where the replicas are, for the output.</param>
    /// <param name="holdersAsync">Finds the silo of each slot; null if there are no slots.</param>
    public static async Task RunAsync(SiloCluster silos, string name,
        Func<Task<IReadOnlyDictionary<string, string>>>? holdersAsync, ITestOutputHelper output)
    {
        await using StoreClient client = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(silos.Gateways));
        // The load uses keys of two groups. Every group also has a client that writes one key near the group's start.
        ClusterStatus status = await client.Administration.GetStatusAsync();
        var load = new HistoryLoad(client.Store, HistoryLoadOptions.For(status, "W", "X", "Y", "x", "z"));
        string[] keys = [.. status.Groups.Select(group => $"{Encoding.ASCII.GetString(group.Start.Span)}!probe")];
        GroupProbe[] writers = [.. keys.Select((key, i) => ProbeOf(100 + i, key, writes: true))];
        using var stop = new CancellationTokenSource();
        Task running = Task.WhenAll(writers.Select(writer => writer.RunAsync(stop.Token)));
        try
        {
            await load.RunWhileAsync(Effort.Scaled(1_000), KillInTurnAsync);
        }
        finally
        {
            await stop.CancelAsync();
        }
        await running;
        foreach (string key in keys) Assert.Null(await ProbeOf(200, key, writes: false).CallAsync());
        output.WriteLine($"time {load.Judge($"killed-{name.Replace(' ', '-')}")}");

        async Task KillInTurnAsync(Func<int, Task> answeredAsync)
        {
            // The first silo also keeps the table of slots.
            foreach (int victim in Effort.OneOrAll([0, SiloCluster.Count - 1]))
            {
                await RaftTestCluster.WaitAsync("the victim has work, and all replicas live", async () =>
                    await client.Administration.GetStatusAsync() is var now && AreAllLive(now, [])
                    && await HasWorkAsync(victim, now));
                await answeredAsync(Effort.Scaled(250));
                string times = await KillAsync(silos, victim, client.Administration, writers, holdersAsync);
                output.WriteLine($"time SIGKILL of {SiloCluster.NameOf(victim)}, replicas on {name}: {times}");
                await answeredAsync(Effort.Scaled(250));
                silos.StartMissing();
                await silos.ReadyAsync();
            }
        }

        GroupProbe ProbeOf(int number, string key, bool writes) =>
            new(client.Store, load.History, number, key, writes);

        // A silo that was just started leads no group and has no slot, so killing it would prove little.
        async Task<bool> HasWorkAsync(int silo, ClusterStatus now) => holdersAsync is null
            ? now.Groups.Any(group => group.Leader?.Value == SiloCluster.NameOf(silo))
            : (await holdersAsync()).Values.Distinct().Count() == SiloCluster.Count;
    }

    /// <summary>
    /// Kills a silo and waits until every group takes writes again. With slots, it also waits until all replicas are
    /// running again.
    /// </summary>
    /// <returns>How long that took, in words.</returns>
    private static async Task<string> KillAsync(SiloCluster silos, int victim, IClusterAdministration administration,
        GroupProbe[] writers, Func<Task<IReadOnlyDictionary<string, string>>>? holdersAsync)
    {
        Dictionary<GroupId, LogIndex> committed = (await administration.GetStatusAsync()).Groups
            .ToDictionary(group => group.Group, group => group.Commit);
        long killed = Stopwatch.GetTimestamp();
        silos.Kill(victim);
        Task<TimeSpan[]> written = Task.WhenAll(writers.Select(writer => writer.AnsweredAsync(killed)));
        string live = "";
        if (holdersAsync is not null)
        {
            await RaftTestCluster.WaitAsync("all replicas live again",
                async () => AreAllLive(await administration.GetStatusAsync(), committed));
            live = $", all replicas of all groups live again "
                + $"{Stopwatch.GetElapsedTime(killed).TotalMilliseconds:F0} ms after it";
            Assert.DoesNotContain(SiloCluster.NameOf(victim), (await holdersAsync()).Values);
        }
        TimeSpan slowest = (await written.WaitAsync(RaftTestCluster.Deadline)).Max();
        return $"every group took a write {slowest.TotalMilliseconds:F0} ms after the kill{live}";
    }

    /// <summary>Whether every group has all its replicas, and each replica has the committed entries.</summary>
    private static bool AreAllLive(ClusterStatus status, Dictionary<GroupId, LogIndex> committed) =>
        RaftTestCluster.AreAllLive(status) && status.Replicas.All(replica =>
            !committed.TryGetValue(replica.Group, out LogIndex index) || replica.Applied >= index);
}
