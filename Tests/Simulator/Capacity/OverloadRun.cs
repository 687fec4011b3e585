using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>The second half of an <see cref="OverloadRun"/>. Only the elections count from its beginning.</summary>
/// <param name="Rate">Acknowledged writes per simulated second.</param>
/// <param name="MostBytes">The most that waited in all clients and replicas together.</param>
internal sealed record OverloadFigures(
    int Rate, int RefusedAtOnce, int RefusedLater, int Unknown, long MostBytes, long Elections);

/// <summary>Offers three <see cref="LimitedNodes"/> writes of 16 KB at a fixed rate, whatever they answer.</summary>
internal static class OverloadRun
{
    private const double Slowdown = 19;
    private const int Seconds = 20, StepsPerSecond = 100, Keys = 100;

    public static OverloadFigures Run(int offered, int clientCount, ulong seed = 1, FaultPoints faults = default)
    {
        StoreCluster cluster = StoreCluster.Start(new StoreClusterOptions
        {
            Seed = seed,
            Groups = StoreNodeOptions.DefaultGroups,
            Client = new KvClientOptions { Faults = faults },
            Faults = faults,
            SparesTicks = true,
        });
        _ = new LimitedNodes(cluster, Costs.SlowHost.Times(Slowdown));
        KvClient[] clients = [.. Enumerable.Range(0, clientCount).Select(_ => cluster.CreateClient())];
        byte[] value = new byte[16_000];
        (int served, int atOnce, int later, int unknown, long mostBytes) = (0, 0, 0, 0, 0);
        (long elections, long sent) = (Elections(), 0);
        for (long step = 1; step <= Seconds * StepsPerSecond; step++)
        {
            for (; sent < step * offered / StepsPerSecond; sent++) Put(sent);
            cluster.RunFor(TimeSpan.FromSeconds(1) / StepsPerSecond);
            mostBytes = Math.Max(mostBytes, clients.Sum(client => client.Queue.Bytes)
                + cluster.Nodes.Values.SelectMany(node => node.Replicas).Sum(replica => replica.WaitingBytes));
            if (step == Seconds * StepsPerSecond / 2) mostBytes = served = atOnce = later = unknown = 0;
        }
        return new OverloadFigures(served * 2 / Seconds, atOnce, later, unknown, mostBytes, Elections() - elections);

        long Elections() => cluster.Nodes.Values.Sum(node => node.Counters[StoreCount.Elections]);

        void Put(long number) => cluster.Begin(async () =>
        {
            TimeSpan began = cluster.Time.Now;
            Task put = clients[number % clientCount].PutAsync(Encoding.UTF8.GetBytes($"users/{number % Keys}"), value);
            await put.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (put.IsCompletedSuccessfully) served++;
            else if (put.Exception?.InnerException is not UnavailableException) unknown++;
            else if (cluster.Time.Now == began) atOnce++;
            else later++;
        });
    }
}
