using System.Diagnostics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.RegularExpressions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Compares calls of <see cref="IKvGrain"/> that the client library runs with those that the grain runs.</summary>
[Collection(nameof(SharedCluster))]
public sealed class KvGrainBothWaysTests(RaftTestCluster cluster)
{
    private const KvFamily NoFamily = (KvFamily)9;
    private const KvConsistency NoConsistency = (KvConsistency)9;

    private static readonly byte[] A = "!a"u8.ToArray(), Z = "za"u8.ToArray(), Long = new byte[4097], Large = new byte[(1 << 20) + 1];

    private static readonly (string Text, Func<IKvGrain, Task> Run)[] Calls =
    [
        Call(kv => kv.Put(A, [1])), Call(kv => kv.Put(A, [2], KvFamily.Lock)), Call(kv => kv.Put(A, null!)), Call(kv => kv.Put(null!, [1])),
        Call(kv => kv.Put([], [1])), Call(kv => kv.Put(Long, [1])), Call(kv => kv.Put(A, Large)), Call(kv => kv.Put(A, [1], NoFamily)),
        Call(kv => kv.Append(A, [3])), Call(kv => kv.Append(A, null!)), Call(kv => kv.Append(A, new byte[1 << 20])),
        Call(kv => kv.Get(A)), Call(kv => kv.Get(A, KvFamily.Lock, KvConsistency.Lease)), Call(kv => kv.Get(Z)), Call(kv => kv.Get(null!)),
        Call(kv => kv.Get(A, consistency: NoConsistency)),
        Call(kv => kv.CompareAndSet(Z, null, [])), Call(kv => kv.CompareAndSet(Z, null, [4])), Call(kv => kv.CompareAndSet(Z, [], null)),
        Call(kv => kv.CompareAndSet(Z, [], [5], KvFamily.Write)), Call(kv => kv.CompareAndSet(Z, Large, null)),
        Call(kv => kv.Batch([new(A, [6]), new(Z, [7])])), Call(kv => kv.Batch([])), Call(kv => kv.Batch(null!)), Call(kv => kv.Batch([null!])),
        Call(kv => kv.Scan(new([], [], PageRows: 1))), Call(kv => kv.Scan(new([], [], Reverse: true) { KeysOnly = true })),
        Call(kv => kv.Scan(null!)), Call(kv => kv.Scan(new([], [], PageRows: 0))), Call(kv => kv.Scan(new(Long, []))),
        Call(kv => kv.Count(new([], []))), Call(kv => kv.Count(new([], []), KvFamily.Lock)), Call(kv => kv.Count(new(null!, []))),
        Call(kv => kv.Count(new([], []), consistency: NoConsistency)),
        Call(kv => kv.Read(A, KvFamily.Lock)), Call(kv => kv.Read([])), Call(kv => kv.Read(A, consistency: NoConsistency)),
        Call(kv => kv.ReadMany([Z, A], KvFamily.Lock)), Call(kv => kv.ReadMany(null!)), Call(kv => kv.ReadMany([A], consistency: NoConsistency)),
        Call(kv => kv.Commit(new KvTransaction().RequireValue(A, [6]).Put(Z, [8]))), Call(kv => kv.Commit(new KvTransaction().RequireAbsent(A))),
        Call(kv => kv.Commit(null!)), Call(kv => kv.Commit(new())),
        Call(kv => kv.GetChanges(null!)), Call(kv => kv.GetChanges(new([], [], "no token!"))),
        Call(kv => kv.Delete(A, KvFamily.Lock)), Call(kv => kv.Delete(null!)), Call(kv => kv.Get(A, KvFamily.Lock)),
        Call(kv => kv.DeleteRange(null!)), Call(kv => kv.DeleteRange(new(Z, null!))), Call(kv => kv.DeleteRange(new([], Z), KvFamily.Lock)),
        Call(kv => kv.DeleteRange(new([], Z))), Call(kv => kv.Scan(new([], []))),
    ];

    private IKvGrain InClient => cluster.Client.GetGrain<IKvGrain>(0);

    [Fact]
    public async Task Every_method_has_the_same_results_and_errors()
    {
        Assert.All(typeof(IKvGrain).GetMethods().Where(method => method.Name != nameof(IKvGrain.Execute)),
            method => Assert.Contains(Calls, call => call.Text.Contains($"kv.{method.Name}(", StringComparison.Ordinal)));
        await RequireSameAsync(cluster);
    }

    [Fact]
    public async Task A_call_needs_nothing_of_its_callers_synchronization_context()
    {
        (SynchronizationContext? before, WatchedContext context) = (SynchronizationContext.Current, new());
        SynchronizationContext.SetSynchronizationContext(context);
        Task calls = Task.WhenAll(InClient.Get(A), InClient.Delete("!never"u8.ToArray()));
        SynchronizationContext? after = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(before);
        await calls;
        Assert.Same(context, after);
        Assert.False(context.WasUsed);
    }

    [Fact]
    public async Task A_batched_call_is_measured_under_its_name_in_its_callers_trace()
    {
        using Activity caller = new Activity("caller").Start();
        var outcomes = new List<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == StoreTelemetry.Name,
            Sample = (ref options) => options.Parent.TraceId == caller.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = span =>
            {
                if (span.ParentSpanId == caller.SpanId) outcomes.Add($"{span.OperationName} {span.GetTagItem("outcome")}");
            },
        };
        ActivitySource.AddActivityListener(listener);
        await InClient.Put(A, [1]);
        await Assert.ThrowsAsync<KvGrainException>(() => InClient.Get([]));
        Assert.Equal(["Put Answered", "Get EmptyKey"], outcomes);
    }

    [Fact]
    public async Task A_value_that_no_message_can_hold_is_refused_by_every_caller()
    {
        byte[] huge = new byte[120 << 20];
        foreach (IKvGrain kv in new[] { InClient, cluster.GrainsOf(RaftTestCluster.Names[0]).GetGrain<IKvGrain>(0) })
        {
            foreach (Task call in new[] { kv.Put(A, huge), kv.Batch([new(A, huge)]), kv.PutIfVersion(A, huge, 0) })
                Assert.Equal("ValueTooLarge", (await Assert.ThrowsAsync<KvGrainException>(() => call)).Code);
        }
    }

    private static (string, Func<IKvGrain, Task>) Call(Func<IKvGrain, Task> run, [CallerArgumentExpression(nameof(run))] string text = "") =>
        (text, run);

    /// <summary>Makes every call through the cluster's client, and inside a silo.</summary>
    internal static async Task RequireSameAsync(RaftTestCluster cluster) => Assert.Equal(
        await RunAllAsync(cluster.GrainsOf(RaftTestCluster.Names[0]), cluster.Store), await RunAllAsync(cluster.Client, cluster.Store));

    private static async Task<List<string>> RunAllAsync(IGrainFactory grains, IKeyValueStore store)
    {
        IKvGrain kv = grains.GetGrain<IKvGrain>(0);
        await store.EmptyAsync();
        List<string> outcomes = [];
        foreach ((string text, Func<IKvGrain, Task> run) in Calls)
        {
            try
            {
                Task call = run(kv);
                await call;
                PropertyInfo? result = call.GetType().GetProperty("Result");
                outcomes.Add($"{text}: {Describe(result is { PropertyType.IsVisible: true } ? result.GetValue(call) : null)}");
            }
            catch (KvGrainException failure)
            {
                outcomes.Add($"{text}: {failure.Code} {failure.Message}");
            }
        }
        return outcomes;
    }

    /// <summary>Versions differ between two runs, so only their presence counts.</summary>
    private static string Describe(object? result) => Regex.Replace(
        JsonSerializer.Serialize(result), @"(""Versions?"":\[?)[1-9]\d*", "$1n");

    private sealed class WatchedContext : SynchronizationContext
    {
        public bool WasUsed { get; private set; }

        public override void Post(SendOrPostCallback d, object? state)
        {
            WasUsed = true;
            base.Post(d, state);
        }
    }
}
