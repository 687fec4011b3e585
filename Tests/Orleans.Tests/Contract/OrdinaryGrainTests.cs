using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests.Contract;

/// <summary>
/// Compares every method of <see cref="IKvGrain"/> with an ordinary grain, for what Orleans promises a caller.
/// </summary>
[Collection(nameof(Callers))]
public sealed class OrdinaryGrainTests(Callers callers)
{
    public static TheoryData<Caller> Kinds => [.. Enum.GetValues<Caller>()];

    [Theory, MemberData(nameof(Kinds))]
    public Task A_caller_may_overwrite_its_arguments_at_once_and_owns_its_results(Caller caller) =>
        RequireSameAsync(callers, caller, async (grain, call) =>
        {
            Task running = call.SendTo(grain);
            GrainCall.Overwrite(call.Arguments);
            object? result = await OrdinaryGrain.ResultOfAsync(running);
            string seen = GrainCall.Describe(result);
            GrainCall.Overwrite(result);
            return seen;
        });

    /// <summary>
    /// In a silo, Orleans itself needs the caller's scheduler. So does a client while it opens a connection.
    /// </summary>
    [Theory]
    [InlineData(Caller.BareClient)]
    [InlineData(Caller.FailoverClient)]
    [InlineData(Caller.LibraryClient)]
    public Task A_caller_may_block_its_scheduler_and_its_synchronization_context(Caller caller) =>
        RequireSameAsync(callers, caller, async (grain, call) =>
        {
            await call.SendTo(grain);
            TaskScheduler oneAtATime = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
            return $"{await Task.Factory.StartNew(() => Block(grain, call, null), default, default, oneAtATime)} "
                + await Task.Run(() => Block(grain, call, new BlockedContext()));
        });

    [Fact]
    public async Task Filters_in_both_directions_see_each_call_once_with_its_context_and_may_limit_or_refuse_it()
    {
        ConcurrentQueue<string> seen = [];
        var places = new SemaphoreSlim(3);
        var filtered = new Callers
        {
            Silos = 1,
            ConfigureSilo = silo => silo.AddIncomingGrainCallFilter(call => RecordAsync(seen, "in", call, call.Invoke)),
            ConfigureClient = client => client.AddOutgoingGrainCallFilter(async call =>
            {
                await places.WaitAsync();
                try
                {
                    await RecordAsync(seen, "out", call, call.Invoke);
                }
                finally
                {
                    places.Release();
                }
            }),
        };
        await filtered.InitializeAsync();
        foreach (Caller caller in Enum.GetValues<Caller>())
        {
            await RequireSameAsync(filtered, caller, async (grain, call) =>
            {
                seen.Clear();
                RequestContext.Set("user", "ann");
                object? result = await OrdinaryGrain.ResultOfAsync(call.SendTo(grain));
                RequestContext.Set("user", "nobody");
                Task<Exception>[] refused =
                    [.. Enumerable.Range(0, 8).Select(_ => Record.ExceptionAsync(() => call.SendTo(grain)))];
                int count = (await Task.WhenAll(refused)).Count(one => one is UnauthorizedAccessException);
                return $"{GrainCall.Describe(result)} {count} " + string.Join(", ", seen.Order(StringComparer.Ordinal));
            });
        }
        await filtered.DisposeAsync();
    }

    [Fact]
    public async Task Every_way_to_make_a_reference_gives_one_whose_calls_the_library_batches()
    {
        using IHost client = callers.BuildClient(Caller.LibraryClient).Build();
        var grains = client.Get<IClusterClient>();
        IKvGrain early = grains.GetGrain<IKvGrain>(GrainId.Parse("kv/0"));
        await client.StartAsync();
        IKvGrain usual = grains.GetGrain<IKvGrain>(0);
        IKvGrain[] references =
        [
            early, usual, grains.GetGrain<IKvGrain>(usual.GetGrainId()), (IKvGrain)grains.GetGrain(typeof(IKvGrain), 0),
            grains.GetGrain(usual.GetGrainId()).AsReference<IKvGrain>(),
                usual.AsReference<IBundleGrain>().Cast<IKvGrain>(),
            await grains.GetGrain<IOrdinaryGrain>(0).GetStore(),
        ];
        Assert.All(references, reference => Assert.Equal(usual, reference));
        // Without the propagation of traces, only a call that the client runs itself has a span in its caller's trace.
        using Activity trace = new Activity("caller").Start();
        int spans = 0;
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == KeyValue.StoreTelemetry.Name,
            Sample = (ref options) =>
                options.Parent.SpanId == trace.SpanId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = span => spans += span.ParentSpanId == trace.SpanId ? 1 : 0,
        };
        ActivitySource.AddActivityListener(listener);
        foreach (IKvGrain reference in references) await reference.Get("a"u8.ToArray());
        Assert.Equal(references.Length, spans);
        await client.StopAsync();
    }

    /// <summary>
    /// Release 0.6.0 has written these bytes for <c>new object[] { kv }</c>. They name Orleans' generated class.
    /// </summary>
    [Theory, MemberData(nameof(Kinds))]
    public async Task A_reference_that_is_declared_as_an_object_travels_between_releases(Caller caller)
    {
        const string Released =
            "IAADMQFI4aM50U9ybGVhbnNDb2RlR2VuLk9ybGVhbnMuUmFmdC5HcmFpbnMuSW50ZXJmYWNlcy5Qcm94eV9PcmxlYW5zX1JhZnRf"
            + "SUt2R3JhaW4sT3JsZWFucy5SYWZ0LkdyYWlucy5JbnRlcmZhY2VzICAgYKwBL4RBBWt24OAhYEhFTLJBAzDg4CEgYPMKDORBK09y"
            + "bGVhbnMuUmFmdC5JS3ZHcmFpbuDg4OA=";
        var serializer = callers.HostOf(caller).Get<Serialization.Serializer>();
        byte[] written = serializer.SerializeToArray<object[]>([callers.KvOf(caller)]);
        Assert.DoesNotContain("Proxy", System.Text.Encoding.Latin1.GetString(written), StringComparison.Ordinal);
        foreach (byte[] bytes in new[] { Convert.FromBase64String(Released), written })
        {
            var kv = (IKvGrain)serializer.Deserialize<object[]>(bytes)![0];
            Assert.Equal(callers.KvOf(caller).GetGrainId(), kv.GetGrainId());
            Assert.Null(await kv.Get("a missing key"));
        }
    }

    private static async Task RequireSameAsync(Callers callers, Caller caller,
        Func<IAddressable, GrainCall, Task<string>> observe)
    {
        Assert.Equal(await RunAsync(callers.GrainsOf(caller).GetGrain<IOrdinaryGrain>(0)),
            await RunAsync(callers.KvOf(caller)));

        async Task<List<string>> RunAsync(IAddressable grain)
        {
            await callers.EmptyAsync();
            List<string> seen = [];
            foreach (GrainCall call in GrainCall.OfAllMethods(Effort.Seed).Concat(
                GrainCall.OfAllMethods(Effort.Seed + 1)))
                seen.Add($"{caller}, {call.Method}: {await observe(grain, call)}");
            return [.. seen, .. await GeneratedProgram.ListRowsAsync(new StoreWay(callers.Store))];
        }
    }

    private static string Block(IAddressable grain, GrainCall call, SynchronizationContext? context)
    {
        SynchronizationContext.SetSynchronizationContext(context);
        try
        {
            return call.SendTo(grain).Wait(RaftTestCluster.Deadline) && SynchronizationContext.Current == context
                ? "returns"
                : throw new TimeoutException(
                    $"{call.Method} needs its blocked caller, or has changed the caller's context.");
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(null);
        }
    }

    /// <summary>Records the calls that the test has made itself. The silo refuses those of nobody.</summary>
    private static Task RecordAsync(ConcurrentQueue<string> seen, string direction, IGrainCallContext call,
        Func<Task> invoke)
    {
        bool isForward = call.InterfaceMethod.DeclaringType == typeof(IOrdinaryGrain);
        if (RequestContext.Get("user") is not string user
            || !(isForward || call.InterfaceMethod.DeclaringType == typeof(IKvGrain)))
            return invoke();
        seen.Enqueue($"{direction} {(isForward ? call.Request.GetArgument(0) : call.MethodName)} {user}");
        return (direction, user) == ("in", "nobody") ? Task.FromException(new UnauthorizedAccessException()) : invoke();
    }

    private sealed class BlockedContext : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
        }
    }
}
