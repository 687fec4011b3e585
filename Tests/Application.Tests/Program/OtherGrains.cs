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

public interface IReceiver : IGrainWithStringKey
{
    [Atomic]
    Task Receive(string account, Script script, bool refuses);

    /// <summary>The ids of the account's scripts whose calls have taken effect, in their order.</summary>
    Task<string[]> Read(string account);
}

[GenerateSerializer]
public sealed class Received
{
    [Id(0)]
    public Dictionary<string, List<string>> Scripts { get; } = [];
}

/// <summary>Gets the staged calls of all accounts of an application.</summary>
internal sealed class ReceiverGrain([PersistentState("received")] IPersistentState<Received> received)
    : Grain, IReceiver
{
    public Task Receive(string account, Script script, bool refuses)
    {
        received.State.Scripts.TryAdd(account, []);
        received.State.Scripts[account].Add(script.Id);
        return refuses ? throw new InvalidOperationException(Names.NotEnough) : Task.CompletedTask;
    }

    public Task<string[]> Read(string account) =>
        Task.FromResult(received.State.Scripts.GetValueOrDefault(account, []).ToArray());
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
