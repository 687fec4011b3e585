using System.Collections.Concurrent;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A subscriber that keeps the events of a feed.</summary>
internal sealed class FeedLog<T> : IAsyncObserver<StateChanged<T>>
{
    private readonly ConcurrentDictionary<GrainId, ConcurrentQueue<StateChanged<T>>> _events = [];

    /// <summary>A grain's events in the order of their first deliveries.</summary>
    public StateChanged<T>[] Of(GrainId grain) => [.. _events.GetOrAdd(grain, _ => []).DistinctBy(one => (one.Version, one.Kind))];

    public async Task<StateChanged<T>[]> WaitAsync(IAddressable grain, int count)
    {
        await Wait.UntilAsync(() => Task.FromResult(Of(grain.GetGrainId()).Length >= count));
        return Of(grain.GetGrainId());
    }

    public Task OnNextAsync(StateChanged<T> item, StreamSequenceToken? token = null)
    {
        _events.GetOrAdd(item.Id, _ => []).Enqueue(item);
        return Task.CompletedTask;
    }

    public Task OnErrorAsync(Exception ex) => Task.CompletedTask;
}
