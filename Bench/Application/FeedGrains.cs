using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Bench;

/// <summary>Has a feed.</summary>
[GenerateSerializer]
internal sealed class FedState : PlainState;

internal interface IFeedWriterGrain : IGrainWithIntegerKey
{
    /// <summary>Writes one state again and again, and returns how often.</summary>
    Task<int> WriteFor(bool hasFeed, int bytes, TimeSpan duration);
}

internal interface IFeedReaderGrain : IGrainWithStringKey
{
    /// <summary>Returns how many events have come since the last call, and the longest delay among them.</summary>
    Task<(int Events, TimeSpan Delay)> Take();
}

internal sealed class FeedWriterGrain(
    [PersistentState("fed", ApplicationSilo.RaftStorage)] IPersistentState<FedState> fed,
    [PersistentState("plain", ApplicationSilo.RaftStorage)] IPersistentState<PlainState> plain)
    : Grain, IFeedWriterGrain
{
    public async Task<int> WriteFor(bool hasFeed, int bytes, TimeSpan duration)
    {
        Random.Shared.NextBytes(fed.State.Rest = plain.State.Rest = new byte[bytes]);
        int count = 0;
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < duration; count++)
            await (hasFeed ? fed.WriteStateAsync() : plain.WriteStateAsync());
        return count;
    }
}

[ImplicitStreamSubscription(nameof(FedState))]
internal sealed class FeedReaderGrain : Grain, IFeedReaderGrain, IStreamSubscriptionObserver
{
    private (int Events, TimeSpan Delay) _seen;

    public Task<(int Events, TimeSpan Delay)> Take()
    {
        (var seen, _seen) = (_seen, default);
        return Task.FromResult(seen);
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<StateChanged<FedState>>().ResumeAsync((change, _) =>
        {
            TimeSpan delay = DateTimeOffset.UtcNow - change.Time;
            _seen = (_seen.Events + 1, delay > _seen.Delay ? delay : _seen.Delay);
            return Task.CompletedTask;
        });
}
