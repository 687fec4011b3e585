using Orleans.Raft.Grains.Interfaces;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Application.Tests;

public interface ITally : IGrainWithStringKey
{
    [Atomic]
    Task Add();

    Task<int> Read();
}

/// <summary>Counts the calls that an account's atomic methods make.</summary>
internal sealed class TallyGrain([PersistentState("tally")] IPersistentState<Counter> tally) : Grain, ITally
{
    public Task Add()
    {
        tally.State.Value++;
        return Task.CompletedTask;
    }

    public Task<int> Read() => Task.FromResult(tally.State.Value);
}

public interface IBystander : IGrainWithStringKey
{
    Task Write();
}

/// <summary>Uses no feature. Its writes share batches with those of the accounts, and must never fail.</summary>
internal sealed class BystanderGrain([PersistentState("bystander")] IPersistentState<Counter> counter)
    : Grain, IBystander
{
    public Task Write()
    {
        counter.State.Value++;
        return counter.WriteStateAsync();
    }
}

[ImplicitStreamSubscription(Names.Events)]
internal sealed class EventSubscriber(Observations observed) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync((script, _) =>
        {
            observed.EventsOf(this.GetPrimaryKeyString()).Enqueue(script);
            return Task.CompletedTask;
        });
}

[ImplicitStreamSubscription(Names.Feed)]
internal sealed class FeedSubscriber(Observations observed) : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<object>().ResumeAsync((item, _) =>
        {
            FeedItem change = LedgerClass.All.Select(ledger => ledger.TryRead(item)).OfType<FeedItem>().Single();
            observed.FeedOf(change.Account).Enqueue(change);
            return Task.CompletedTask;
        });
}
