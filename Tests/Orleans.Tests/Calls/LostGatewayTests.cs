using System.Diagnostics;
using Orleans.Hosting;
using Orleans.Raft.Client;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Processes;
using Orleans.Raft.Testing;
using Xunit.Abstractions;

namespace Orleans.Raft.Orleans.Tests;

[Collection(nameof(SharedSilos)), Trait(Tier.Name, Tier.All)]
public sealed class LostGatewayTests(SharedSilos shared, ITestOutputHelper output)
{
    [LinuxFact]
    public async Task Reads_through_a_killed_gateway_are_repeated_and_only_a_plain_clients_writes_end_as_unknown()
    {
        SiloCluster silos = await shared.TakeAsync();
        await using StoreClient library = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(silos.Gateways));
        await using StoreClient plain = await StoreClient.ConnectPlainAsync(c => c.UseGatewayHosts(silos.Gateways).AddKvGrainFailover());
        IKvGrain batched = library.Grains.GetGrain<IKvGrain>(0), alone = plain.Grains.GetGrain<IKvGrain>(0);
        await batched.Put([1], [2]);
        var keepers = new HashSet<string?>();
        await RaftTestCluster.WaitAsync("one key's calls take all gateways", async () =>
            keepers.Add((await alone.GetChanges(KvWatch.Prefix([1]))).Next.Silo) && keepers.Count == SiloCluster.Count);

        using PausedProcess paused = silos.Stop(0);
        Task<Exception>[] writes = [.. Enumerable.Range(0, 30).Select(_ => Record.ExceptionAsync(() => alone.Put([3], [4])))];
        Task<Exception>[] appends = [.. Enumerable.Range(0, 30).Select(_ => Record.ExceptionAsync(() => batched.Append([5], [6])))];
        Task<byte[]?>[] reads = [.. Enumerable.Range(0, 30).Select(_ => alone.Get([1]))];
        await Task.WhenAny(reads);
        silos.Kill(0);
        long killed = Stopwatch.GetTimestamp();

        Assert.All(await Task.WhenAll(reads), value => Assert.Equal([2], value));
        Exception[] failures = [.. (await Task.WhenAll(writes)).OfType<Exception>()];
        output.WriteLine($"All calls have ended {Stopwatch.GetElapsedTime(killed).TotalSeconds:F1} s after the kill.");
        Assert.Contains("OutcomeUnknown", failures.Select(one => Assert.IsType<KvGrainException>(one).Code).ToList());
        Assert.Empty((await Task.WhenAll(appends)).OfType<Exception>());
        Assert.Equal(appends.Length, (await batched.Get([5]))?.Length);
    }
}
