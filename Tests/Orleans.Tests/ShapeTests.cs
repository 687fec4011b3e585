using System.Reflection;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Raft.Client;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Runtime;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests attributes, types and defaults that Orleans reads. A mistake in them would only show under load, or
/// after a silo has died.</summary>
public sealed class ShapeTests
{
    private static readonly TimeSpan LongestAttempt = TimeSpan.FromMilliseconds(500);

    [Fact]
    public void The_grain_of_a_replica_interleaves_is_never_collected_and_is_placed_by_its_key()
    {
        Type grain = typeof(RaftPeerGrain);
        Assert.NotNull(grain.GetCustomAttribute<ReentrantAttribute>());
        Assert.NotNull(grain.GetCustomAttribute<KeepAliveAttribute>());
        Assert.NotNull(grain.GetCustomAttribute<SiloNamePlacementAttribute>());
        Assert.False(new SiloNamePlacement().IsUsingGrainDirectory);
        Assert.False(new SiloKeyPlacement().IsUsingGrainDirectory);
    }

    [Theory]
    [InlineData(typeof(KvGrain))]
    [InlineData(typeof(RouterGrain))]
    public void Grains_that_clients_call_interleave_and_run_on_the_silo_that_receives_the_call(Type grain)
    {
        Assert.NotNull(grain.GetCustomAttribute<ReentrantAttribute>());
        Assert.NotNull(grain.GetCustomAttribute<StatelessWorkerAttribute>());
    }

    [Theory]
    [InlineData(typeof(RaftPeerGrain))]
    [InlineData(typeof(KvGrain))]
    [InlineData(typeof(RouterGrain))]
    [InlineData(typeof(SlotRegistryGrain))]
    public void No_grain_of_the_store_uses_the_default_grain_directory(Type grain) =>
        Assert.Equal(NoDirectory.Name, grain.GetCustomAttribute<GrainDirectoryAttribute>()?.GrainDirectoryName);

    [Fact]
    public void The_transport_is_a_service_of_its_silo_and_takes_several_frames_at_once()
    {
        Assert.True(typeof(GrainService).IsAssignableFrom(typeof(SiloTransport)));
        Assert.NotNull(typeof(SiloTransport).GetCustomAttribute<ReentrantAttribute>());
    }

    /// <summary>
    /// Unless payloads are marked immutable, Orleans copies their bytes for every call within a silo. An application
    /// may reuse its arrays, so those must be copied.
    /// </summary>
    [Fact]
    public void Only_the_stores_own_payloads_are_immutable_for_Orleans()
    {
        Type[] interfaces = [typeof(IKvGrain), typeof(IRaftPeerGrain), typeof(IRouterGrain), typeof(ISiloTransport)];
        ParameterInfo[] payloads = [.. interfaces.SelectMany(i => i.GetMethods())
            .SelectMany(m => m.GetParameters()).Where(p => p.ParameterType.IsArray)];
        Assert.True(payloads.Length > 10);
        foreach (ParameterInfo payload in payloads)
        {
            Assert.True(payload.GetCustomAttribute<ImmutableAttribute>() is null
                == (payload.Member.DeclaringType == typeof(IKvGrain)
                    && payload.Member.Name != nameof(IKvGrain.Execute)),
                $"{payload.Member.DeclaringType}.{payload.Member.Name}: {payload.Name}");
        }

        Type[] messages = [.. typeof(IKvGrain).Assembly.GetTypes().Where(t => t.IsPublic && t.IsClass
            // These hold an application's state, which may be mutable.
            && t != typeof(StoredState<>) && t != typeof(StateChanged<>) && t != typeof(StateVersion<>)
            && t != typeof(EntryPage<,>)
            && t.GetCustomAttribute<GenerateSerializerAttribute>() is not null && !t.IsSubclassOf(typeof(Exception)))];
        Assert.True(messages.Length > 8);
        foreach (Type message in messages)
        {
            bool hasApplicationsArrays = message.Name.StartsWith("Kv", StringComparison.Ordinal)
                && message != typeof(KvWriteResult) && message != typeof(KvCounterResult);
            Assert.True(message.GetCustomAttribute<ImmutableAttribute>() is null == hasApplicationsArrays,
                $"{message}");
        }
    }

    /// <summary><see cref="LongPoll.MaxWait"/> gives the reason for each step.</summary>
    [Fact]
    public void The_default_limits_of_a_call_rise_from_its_pauses_to_its_timeout()
    {
        var client = new OrleansRaftClientOptions();
        var silo = new OrleansRaftOptions();
        foreach (KvClientOptions calls in new[] { client.Client, silo.Client })
        {
            TimeSpan[] limits =
                [calls.MaxBackoff, LongPoll.MaxWait, silo.AttemptTimeout, client.AttemptTimeout, calls.Timeout];
            Assert.Equal(limits.Distinct().Order(), limits);
        }
        // The leader answers a long poll that is due at its next tick.
        Assert.True(LongPoll.MaxWait + silo.TickPeriod < silo.AttemptTimeout);
    }

    [Fact]
    public void Default_timeouts_and_timer_intervals_suit_Orleans()
    {
        Assert.True(new OrleansRaftClientOptions().AttemptTimeout <= LongestAttempt);
        var silo = new OrleansRaftOptions();
        // The silo gives up before the client does, so that the client still gets its answer.
        Assert.True(silo.AttemptTimeout < LongestAttempt);
        Assert.True(silo.FrameTimeout <= LongestAttempt);
        // Timers are some milliseconds late. That must not cause elections.
        var replica = new ReplicaOptions();
        Assert.True(replica.ElectionTimeout >= TimeSpan.FromMilliseconds(300));
        Assert.True(silo.TickPeriod >= TimeSpan.FromMilliseconds(15));
        Assert.True(3 * silo.TickPeriod <= replica.HeartbeatInterval);
        // Calls to another process time out long before Orleans' default of 30 s, even if the caller does not await
        // them.
        MethodInfo[] methods =
        [
            .. typeof(IRouterGrain).GetMethods(), .. typeof(ISiloTransport).GetMethods(),
            .. typeof(ISlotRegistryGrain).GetMethods(),
            typeof(IKvGrain).GetMethod(nameof(IKvGrain.Execute))!,
            typeof(IRaftPeerGrain).GetMethod(nameof(IRaftPeerGrain.Execute))!,
        ];
        foreach (MethodInfo method in methods.Where(m => m.GetCustomAttribute<OneWayAttribute>() is null))
        {
            TimeSpan? timeout = method.GetCustomAttribute<ResponseTimeoutAttribute>()?.Timeout;
            Assert.True(timeout <= TimeSpan.FromSeconds(5), $"{method.DeclaringType}.{method.Name}: {timeout}");
        }
    }
}
