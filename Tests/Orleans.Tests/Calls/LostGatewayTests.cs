using System.Diagnostics;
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
    public async Task Reads_through_a_killed_gateway_are_repeated_and_writes_end_as_unknown()
    {
        SiloCluster silos = await shared.TakeAsync();
        await using StoreClient client = await StoreClient.ConnectAsync(c => c.UseGatewayHosts(silos.Gateways));
        // Orleans spreads the grains' keys over the gateways.
        IKvGrain[] grains = [.. Enumerable.Range(0, 30).Select(key => client.Grains.GetGrain<IKvGrain>(key))];
        foreach (IKvGrain grain in grains) await grain.Put([1], [2]);

        using PausedProcess paused = silos.Stop(0);
        Task<Exception>[] writes = [.. grains.Select(grain => Record.ExceptionAsync(() => grain.Put([3], [4])))];
        Task<byte[]?>[] reads = [.. grains.Select(grain => grain.Get([1]))];
        await Task.WhenAny(reads);
        silos.Kill(0);
        long killed = Stopwatch.GetTimestamp();

        Assert.All(await Task.WhenAll(reads), value => Assert.Equal([2], value));
        Exception[] failures = [.. (await Task.WhenAll(writes)).OfType<Exception>()];
        output.WriteLine($"All calls have ended {Stopwatch.GetElapsedTime(killed).TotalSeconds:F1} s after the kill.");
        Assert.Contains("OutcomeUnknown", failures.Select(one => Assert.IsType<KvGrainException>(one).Code).ToList());
    }
}
