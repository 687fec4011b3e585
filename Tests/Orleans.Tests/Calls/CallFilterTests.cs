using System.Collections.Concurrent;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Orleans.Tests.Contract;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>
/// Tests what call filters change for <see cref="IKvGrain"/>, and what a silo that is cut off tells its clients.
/// </summary>
public sealed class CallFilterTests
{
    [Fact]
    public async Task Calls_are_batched_until_a_silo_has_a_filter_of_the_application()
    {
        ConcurrentQueue<string> incoming = [];
        bool hasFilter = false;
        var cluster = new RaftTestCluster
        {
            Configure = raft => (raft.Groups, raft.Client) = (1, RaftTestCluster.Patient),
            ConfigureSilo = silo =>
            {
                // Orleans' own filters do not count.
                silo.AddActivityPropagation();
                if (hasFilter) silo.AddIncomingGrainCallFilter(call => RecordAsync(incoming, call));
            },
            ConfigureClient = client => client.AddActivityPropagation(),
        };
        await cluster.InitializeAsync();
        IKvGrain kv = cluster.Client.GetGrain<IKvGrain>(0);
        RequestContext.Set("user", "ann");
        await Task.WhenAll(Enumerable.Range(0, 5000).Select(n => kv.Put(BitConverter.GetBytes(n), [1])));
        Assert.Equal(5000, await kv.Count(new([], [])));
        Assert.NotNull(
            cluster.Client.ServiceProvider.GetRequiredService<Client.GatewayTerms>().Current?.BatchedCallTimeout);
        Assert.False(cluster.Client.ServiceProvider.GetRequiredService<OrleansRuntimes>().HasApplicationFilter);

        hasFilter = true;
        NodeName silo = RaftTestCluster.Names[2];
        SiloAddress address = cluster.AddressOf(silo);
        await cluster.KillAsync(silo);
        await cluster.DeclareDeadAsync(address);
        await cluster.StartAsync(silo);
        await RaftTestCluster.WaitAsync("the client's calls reach the new filter", async () =>
        {
            await kv.Put([1], [1]);
            return incoming.Contains("Put ann");
        });
        Assert.Equal("ValueTooLarge",
            (await Assert.ThrowsAsync<KvGrainException>(() => kv.Put([1], new byte[2 << 20]))).Code);
        Assert.Equal("BatchTooLarge",
            (await Assert.ThrowsAsync<KvGrainException>(() => kv.Get(new byte[101 << 20]))).Code);
        await KvGrainBothWaysTests.RequireSameAsync(cluster);
        await cluster.DisposeAsync();
    }

    [Fact]
    public async Task The_filter_of_the_manual_refuses_every_write_below_its_prefix()
    {
        var cluster = new RaftTestCluster
        {
            Configure = raft => (raft.Groups, raft.Client) = (1, RaftTestCluster.Patient),
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(ProtectClosedKeys),
        };
        await cluster.InitializeAsync();
        IKvGrain kv = cluster.Client.GetGrain<IKvGrain>(0);
        Func<string, Task>[] writes =
        [
            key => kv.Put(key, "1"),
            key => kv.Put(key, "1", timeToLive: TimeSpan.FromHours(1)),
            key => kv.PutJson(key, 1),
            key => kv.Append(key, "1"),
            key => kv.Increment(key),
            key => kv.Renew(key, TimeSpan.FromHours(1)),
            key => kv.PutIfVersion(key, "1", 0),
            key => kv.CompareAndSet(key, expected: "1", replacement: "2"),
            key => kv.Batch([new KvWrite(Encoding.UTF8.GetBytes(key), [1])]),
            key => kv.Delete(key),
        ];
        foreach (Func<string, Task> write in writes)
        {
            await write("open/a");
            await Assert.ThrowsAsync<UnauthorizedAccessException>(() => write("closed/a"));
        }
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => kv.DeleteRange(KvRange.Prefix("closed/")));
        Assert.Null(await kv.Get("closed/a"));
        await cluster.DisposeAsync();
    }

    [Fact]
    public async Task The_last_silo_sends_a_bare_client_away_once_and_keeps_those_that_probe_or_read_stale_values()
    {
        ConcurrentQueue<string> toBare = [], toOthers = [];
        var callers = new Callers
        {
            ConfigureClient = client => client.AddIncomingGrainCallFilter(call => RecordAsync(toOthers, call)),
        };
        await callers.InitializeAsync();
        callers.ConfigureClient = client => client.AddIncomingGrainCallFilter(call => RecordAsync(toBare, call));
        IHost bare = await callers.ConnectAsync(Caller.BareClient);
        await Task.WhenAll(callers.KillAsync(1), callers.KillAsync(2));
        var last = callers.HostOf(Caller.Silo).Get<GatewayIsolation>();
        await RaftTestCluster.WaitAsync("the last silo knows that it is cut off", () => last.IsCutOff);

        IKvGrain[] staying = [callers.KvOf(Caller.BareClient), callers.KvOf(Caller.FailoverClient)];
        await RaftTestCluster.WaitAsync("the client reads a stale value", async () =>
            await Record.ExceptionAsync(() => staying[0].Get([1], consistency: KvConsistency.Stale)) is null);
        // A call waits only briefly for the first probe, and could overtake it.
        var prober = callers.HostOf(Caller.FailoverClient).Get<GatewayProber>();
        await prober.BeginCallAsync();
        await RaftTestCluster.WaitAsync("the last silo answers a probe", () => prober.Gateways.Choose() is not null);
        prober.EndCall();
        // An empty key is refused at once, although the call counts as one that needs a majority.
        foreach (IKvGrain kv in staying.Concat(Enumerable.Repeat(bare.Get<IGrainFactory>().GetGrain<IKvGrain>(0), 3)))
        {
            await RaftTestCluster.WaitAsync("the last silo answers",
                async () => await Record.ExceptionAsync(() => kv.Get([])) is KvGrainException { Code: "EmptyKey" });
        }
        await RaftTestCluster.WaitAsync("the bare client is sent away", () => !toBare.IsEmpty);
        await callers.DisposeAsync();
        Assert.Equal(["StopSendingToGateway "], toBare);
        Assert.Empty(toOthers);
    }

    private static Task ProtectClosedKeys(IIncomingGrainCallContext call)
    {
        static bool IsClosed(byte[] key) => key.AsSpan().StartsWith("closed/"u8);
        bool isRefused = call.Grain is IKvGrain && (call.MethodName, call.Request.GetArgument(0)) switch
        {
            ("Put" or "Append" or "Delete" or "CompareAndSet", byte[] key) => IsClosed(key),
            ("Batch", KvWrite[] writes) => writes.Any(write => IsClosed(write.Key)),
            ("Commit", KvTransaction transaction) => transaction.Writes.Any(write => IsClosed(write.Key)),
            ("DeleteRange", _) => true,
            _ => false,
        };
        return isRefused ? throw new UnauthorizedAccessException("The key cannot be changed.") : call.Invoke();
    }

    private static Task RecordAsync(ConcurrentQueue<string> calls, IIncomingGrainCallContext call)
    {
        calls.Enqueue($"{call.MethodName} {RequestContext.Get("user")}");
        return call.Invoke();
    }
}
