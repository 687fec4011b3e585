using System.Diagnostics;
using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Bench;

/// <summary>Many callers increment one key.</summary>
internal static class OneKeyLoad
{
    private const string Stock = "}stock";

    /// <summary>Plain increments, increments with a bound that is never reached, and PostgreSQL's equivalent.</summary>
    public static async Task CountAsync(
        SiloClient client, PostgresContender? rival, LoadPlan plan, LoadTable table, CancellationToken cancellation)
    {
        (MeasuredStore silos, IKvGrain kv) = (client.Silos, client.Grain);
        await silos.Store.PutAsync(Stock, $"{long.MaxValue}", cancellationToken: cancellation);
        (string Host, string Work, Func<byte[], Task> Call)[] loads =
        [
            (nameof(IKeyValueStore), "increment", _ => silos.Store.IncrementAsync(Stock, -1)),
            (nameof(IKeyValueStore), "increment with bounds", _ => silos.Store.IncrementWithinAsync(Stock, -1, min: 0)),
            (nameof(IKvGrain), "increment", _ => kv.Increment(Stock, -1)),
            (nameof(IKvGrain), "increment with bounds", _ => kv.IncrementWithin(Stock, -1, min: 0)),
        ];
        foreach ((string host, string work, Func<byte[], Task> call) in loads)
            table.Add(host, work, plan.Clients, await silos.RunAsync(plan, call, cancellation));
        if (rival is not null)
            table.Add("PostgreSQL", "conditional update", plan.Clients, await rival.SellAsync(plan, cancellation));
    }

    /// <summary>
    /// Transactions that all lock one key, from a distant client. Where the line is longer than the timeout, the
    /// callers that get no turn count as errors.
    /// </summary>
    public static async Task LockAsync(
        MeasuredStore silos, int[] roundTrips, LoadPlan plan, LoadTable table, CancellationToken cancellation)
    {
        foreach (int roundTrip in roundTrips)
        {
            foreach (int callers in new[] { 3, 100 })
            {
                var connection = new Distant(((KvClient)silos.Store).Connection, TimeSpan.FromMilliseconds(roundTrip));
                await using var distant = new KvClient(
                    connection, TimeProvider.System, TaskScheduler.Default, new(), (ulong)Random.Shared.NextInt64());
                Task<double> commits = CountCommitsAsync(silos.Store, plan, cancellation);
                Measurement run = await TransactionLoad.ContendedAsync(
                    silos with { Store = distant }, plan with { Clients = callers }, cancellation);
                table.Add(silos.Host, $"one locked key, {roundTrip} ms farther away", callers,
                    run with { PerSecond = await commits });
            }
        }
    }

    /// <summary>
    /// Reads the rate from the counter. The load counts only the calls that begin and end within its duration, and so
    /// misses most calls of a long line.
    /// </summary>
    private static async Task<double> CountCommitsAsync(IKeyValueStore store, LoadPlan plan, CancellationToken token)
    {
        await Task.Delay(plan.WarmUp, token);
        long first = await ReadAsync(), began = Stopwatch.GetTimestamp();
        await Task.Delay(plan.Duration, token);
        return (await ReadAsync() - first) / Stopwatch.GetElapsedTime(began).TotalSeconds;

        async Task<long> ReadAsync() => long.Parse(
            (await store.ReadAsync(TransactionLoad.Counter, cancellationToken: token))?.Text ?? "0",
            CultureInfo.InvariantCulture);
    }

    private sealed class Distant(IStoreConnection near, TimeSpan roundTrip) : IStoreConnection
    {
        public bool IsRemote => true;

        public ValueTask<StoreRoutes?> GetRoutesAsync() => near.GetRoutesAsync();

        public async Task<GroupReply> ExecuteAsync(GroupId group, GroupRequest request)
        {
            await Task.Delay(roundTrip / 2);
            GroupReply reply = await near.ExecuteAsync(group, request);
            await Task.Delay(roundTrip / 2);
            return reply;
        }
    }
}
