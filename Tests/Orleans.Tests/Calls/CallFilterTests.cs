using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Hosting;
using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests that an application's call filters see each call of <see cref="IKvGrain"/>, also with the client library.</summary>
public sealed class CallFilterTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _outgoing = [], _incoming = [], _toClient = [];
    private readonly RaftTestCluster _cluster;
    private volatile bool _hasIncomingFilter;

    public CallFilterTests() => _cluster = new()
    {
        Configure = raft => (raft.Groups, raft.Client) = (1, RaftTestCluster.Patient),
        ConfigureSilo = silo =>
        {
            // Orleans' own filter does not count.
            silo.AddActivityPropagation();
            if (_hasIncomingFilter) silo.AddIncomingGrainCallFilter(call => RecordAsync(_incoming, call, call.Invoke));
        },
        // These are added after the library's own filter.
        ConfigureClient = client => client.AddOutgoingGrainCallFilter(call => RecordAsync(_outgoing, call, call.Invoke))
            .AddIncomingGrainCallFilter(call => RecordAsync(_toClient, call, call.Invoke)),
    };

    private IKvGrain Kv => _cluster.Client.GetGrain<IKvGrain>(0);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Calls_are_batched_until_a_silo_has_a_filter_of_the_application()
    {
        await _cluster.InitializeAsync();
        RequestContext.Set("user", "ann");
        // More than run at once.
        await Task.WhenAll(Enumerable.Range(0, 5000).Select(n => Kv.Put(BitConverter.GetBytes(n), [1])));
        Assert.Equal(5000, _outgoing.Count(call => call == "Put ann"));
        Assert.Contains("Execute ", _outgoing);
        Assert.DoesNotContain("Execute ann", _outgoing);
        Assert.Equal(5000, await Kv.Count(new([], [])));

        _hasIncomingFilter = true;
        NodeName silo = RaftTestCluster.Names[2];
        SiloAddress address = _cluster.AddressOf(silo);
        await _cluster.KillAsync(silo);
        await _cluster.DeclareDeadAsync(address);
        await _cluster.StartAsync(silo);
        await RaftTestCluster.WaitAsync("the client's calls reach the new filter", async () =>
        {
            await Kv.Put([1], [1]);
            return _incoming.Contains("Put ann");
        });
    }

    [Fact]
    public async Task A_silos_filter_sees_each_call_with_its_context_and_a_cut_off_silo_sends_its_caller_away()
    {
        _hasIncomingFilter = true;
        await _cluster.InitializeAsync();
        RequestContext.Set("user", "ann");
        await Task.WhenAll(Enumerable.Range(1, 50).Select(n => Kv.Put([(byte)n], [1])));
        Assert.Equal((50, 50), (_outgoing.Count(call => call == "Put ann"), _incoming.Count(call => call == "Put ann")));
        Assert.Equal("ValueTooLarge", (await Assert.ThrowsAsync<KvGrainException>(() => Kv.Put([1], new byte[2 << 20]))).Code);
        Assert.Equal("BatchTooLarge", (await Assert.ThrowsAsync<KvGrainException>(() => Kv.Get(new byte[101 << 20]))).Code);
        Assert.Equal(50, _incoming.Count(call => call.EndsWith("ann", StringComparison.Ordinal)));
        await KvGrainBothWaysTests.RequireSameAsync(_cluster);

        GatewayIsolation last = _cluster.ServicesOf(RaftTestCluster.Names[0]).GetRequiredService<GatewayIsolation>();
        await Task.WhenAll(RaftTestCluster.Names.Skip(1).Select(_cluster.KillAsync));
        await RaftTestCluster.WaitAsync("the last silo knows that it is cut off", () => last.IsCutOff);
        await RaftTestCluster.WaitAsync("the last silo tells the client to use other gateways", () =>
        {
            Kv.Get([1]).Ignore();
            return _toClient.Any(call => call.StartsWith("StopSendingToGateway", StringComparison.Ordinal));
        });
    }

    private static Task RecordAsync(ConcurrentQueue<string> calls, IGrainCallContext call, Func<Task> invoke)
    {
        calls.Enqueue($"{call.MethodName} {RequestContext.Get("user")}");
        return invoke();
    }
}
