using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The model of the customers' histories and of their feed, and the events that have arrived.</summary>
/// <remarks>Neither ends with a build that lacks it, so each has all writes from some moment on.</remarks>
internal sealed class TeamRecords
{
    private readonly List<(GrainId Grain, CustomerFacts Facts)> _kept = [], _published = [];
    private readonly ConcurrentQueue<(GrainId Grain, long Version, CustomerFacts? Facts)> _events = [];

    public void NoteWrite(GrainId grain, CustomerFacts facts, bool isKept, bool isPublished)
    {
        // While a history is made longer, the catalog shows no beginning, but writes are still kept.
        if (isKept || _kept.Count > 0) _kept.Add((grain, facts));
        if (isPublished) _published.Add((grain, facts));
    }

    public void NoteEvent<T>(StateChanged<T> change) where T : ICustomerState => _events.Enqueue((change.Id, change.Version, change.State?.Get()));

    public async Task CompareHistoriesAsync<T>(IGrainStates states) where T : ICustomerState
    {
        foreach (IGrouping<GrainId, CustomerFacts> writes in _kept.GroupBy(write => write.Grain, write => write.Facts))
        {
            Assert.Equal(writes.Reverse(), await states.ListVersionsAsync<T>(writes.Key, "customer")
                .Where(version => !version.IsCleared).Select(version => version.State!.Get()).Take(writes.Count()).ToListAsync());
        }
    }

    public async Task CompareFeedAsync()
    {
        foreach (IGrouping<GrainId, CustomerFacts> writes in _published.GroupBy(write => write.Grain, write => write.Facts))
        {
            await Wait.UntilAsync(() => Task.FromResult(_events.Any(one => one.Facts == writes.Last())));
            var events = _events.Where(one => one.Grain == writes.Key).Distinct().ToList();
            Assert.Equal(events.Select(one => one.Version).Distinct().Order(), events.Select(one => one.Version));
            Assert.Equal(writes, events.Select(one => one.Facts).OfType<CustomerFacts>().TakeLast(writes.Count()));
        }
    }
}

/// <summary>Takes the feed's events with the class of its silo's build.</summary>
[ImplicitStreamSubscription(Namespace)]
public sealed class CustomerFeedGrain : Grain, IGrainWithStringKey, IStreamSubscriptionObserver
{
    public const string Namespace = "customers";

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        ServiceProvider.GetRequiredService<TeamBuild>().IsRenamed ? ResumeAsync<Buyer>(handleFactory) : ResumeAsync<Customer>(handleFactory);

    private async Task ResumeAsync<T>(IStreamSubscriptionHandleFactory handles) where T : ICustomerState =>
        await handles.Create<StateChanged<T>>().ResumeAsync((change, _) =>
        {
            ServiceProvider.GetRequiredService<TeamRecords>().NoteEvent(change);
            return Task.CompletedTask;
        });
}
