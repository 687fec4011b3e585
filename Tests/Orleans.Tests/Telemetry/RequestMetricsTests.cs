using System.Diagnostics;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Tests how a silo measures clients' requests.</summary>
public sealed class RequestMetricsTests
{
    [Fact]
    public async Task A_request_that_fails_unexpectedly_is_measured()
    {
        const string Call = nameof(RequestMetricsTests);
        var outcomes = new List<object?>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == StoreMetrics.Name,
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.Name == Call ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = activity =>
            {
                if (activity.OperationName == Call) outcomes.Add(activity.GetTagItem("outcome"));
            },
        };
        ActivitySource.AddActivityListener(listener);
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => KvCalls.GuardAsync<int>(() => Task.FromException<int>(new InvalidOperationException()), Call));
        Assert.Equal(RequestMetrics.UnexpectedError, Assert.Single(outcomes) as string);
    }
}
