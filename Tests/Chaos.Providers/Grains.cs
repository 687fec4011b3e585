using Microsoft.Extensions.DependencyInjection;
using Orleans.DurableJobs;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Chaos.Providers;

[GenerateSerializer]
internal sealed record Delivery(int Number, long Sequence);

[GenerateSerializer]
internal sealed class Deliveries
{
    [Id(0)]
    public List<Delivery> All { get; set; } = [];
}

internal interface ISubscriberGrain : IGrainWithStringKey
{
    Task Subscribe();

    /// <summary>Every delivery, including repeated ones.</summary>
    Task<List<Delivery>> GetDeliveries();
}

[ImplicitStreamSubscription(Namespace)]
internal sealed class ImplicitGrain : JournaledGrain<Deliveries, Delivery>, ISubscriberGrain,
    IStreamSubscriptionObserver
{
    public const string Namespace = "numbers";

    public Task Subscribe() => Task.CompletedTask;

    public Task<List<Delivery>> GetDeliveries() => Task.FromResult(State.All);

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<int>().ResumeAsync((number, token) =>
        {
            RaiseEvent(new Delivery(number, token!.SequenceNumber));
            return ConfirmEvents();
        });

    protected override void TransitionState(Deliveries state, Delivery @event) => state.All.Add(@event);
}

internal sealed class ExplicitGrain([FromKeyedServices("deliveries")] IDurableList<Delivery> deliveries)
    : DurableGrain, ISubscriberGrain
{
    private IAsyncStream<int> Stream => this.GetStreamProvider(Silos.Provider).Numbers(this.GetPrimaryKeyString());

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        foreach (StreamSubscriptionHandle<int> handle in await Stream.GetAllSubscriptionHandles())
            await handle.ResumeAsync(TakeAsync);
    }

    public Task Subscribe() => Stream.SubscribeAsync(TakeAsync);

    public Task<List<Delivery>> GetDeliveries() => Task.FromResult(deliveries.ToList());

    private async Task TakeAsync(int number, StreamSequenceToken? token)
    {
        deliveries.Add(new Delivery(number, token!.SequenceNumber));
        await WriteStateAsync();
    }
}

internal interface IProducerGrain : IGrainWithStringKey
{
    /// <summary>Counts one more in the state, and stages that number.</summary>
    Task<int> Produce();

    Task<int> GetStoredCount();

    Task ScheduleJob(TimeSpan after);

    Task<bool> HasJobRun();
}

[GenerateSerializer]
internal sealed class Count
{
    [Id(0)]
    public int Value { get; set; }
}

internal sealed class ProducerGrain([PersistentState("events")] IPersistentState<Count> events,
    [PersistentState("jobs")] IPersistentState<Count> runs, ILocalDurableJobManager jobs)
    : Grain, IProducerGrain, IDurableJobHandler
{
    public async Task<int> Produce()
    {
        this.StageEvent(this.GetStreamProvider(Silos.Provider).Numbers(this.GetPrimaryKeyString()),
            ++events.State.Value, events);
        await events.WriteStateAsync();
        return events.State.Value;
    }

    public async Task<int> GetStoredCount()
    {
        await events.ReadStateAsync();
        // This write fences any earlier one that is still under way.
        await events.WriteStateAsync();
        return events.State.Value;
    }

    public Task ScheduleJob(TimeSpan after) => jobs.ScheduleJobAsync(
        new ScheduleJobRequest { Target = this.GetGrainId(), JobName = "job", DueTime = DateTimeOffset.UtcNow + after },
            default);

    public Task<bool> HasJobRun() => Task.FromResult(runs.RecordExists);

    public Task ExecuteJobAsync(IJobRunContext context, CancellationToken attemptCancellationToken) =>
        runs.WriteStateAsync(attemptCancellationToken);
}

internal static class StreamLookup
{
    public static IAsyncStream<int> Numbers(this IStreamProvider provider, string key) =>
        provider.GetStream<int>(ImplicitGrain.Namespace, key);
}
