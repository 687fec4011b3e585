using System.Diagnostics;
using Orleans.Raft.Grains;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how a silo measures clients' requests.</summary>
public sealed class RequestMetricsTests
{
    [Fact]
    public async Task A_request_that_fails_unexpectedly_is_measured()
    {
        using Activity caller = new Activity("caller").Start();
        var outcomes = new List<object?>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == StoreTelemetry.Name,
            Sample = (ref options) => options.Parent.TraceId == caller.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = activity =>
            {
                if (activity.ParentSpanId == caller.SpanId) outcomes.Add(activity.GetTagItem("outcome"));
            },
        };
        ActivitySource.AddActivityListener(listener);
        // The library compiles the same class as the silo, so it cannot be named here.
        Type calls = typeof(SiloStore).GetProperty(nameof(SiloStore.Calls))!.PropertyType;
        object withoutClient = Activator.CreateInstance(calls, null, null, null)!;
        await Assert.ThrowsAsync<NullReferenceException>(
            () => (Task)calls.GetMethod(nameof(IKvGrain.Delete))!.Invoke(withoutClient, [new byte[1], KvFamily.Default])!);
        Assert.Equal(RequestMetrics.UnexpectedError, Assert.Single(outcomes) as string);
    }
}
