using System.Diagnostics;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Streaming;

/// <summary>What Orleans' persistent streams, and feeds, ask of a provider.</summary>
internal sealed class QueueAdapter(IServiceProvider services, Publisher publisher)
    : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IConsistentRingStreamQueueMapper,
        ILifecycleParticipant<ISiloLifecycle>, IFeedProvider
{
    /// <summary>Orleans starts the agents after the stage in which the layout is read.</summary>
    public const int AgentsStage = ServiceLifecycleStage.Active + 1;

    private Queues? _queues;
    private QueueId[] _ids = [];

    public string Name => publisher.Provider;

    public bool IsRewindable => true;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    private IGrainContext Agent => services.GetRequiredService<IGrainContextAccessor>().GrainContext!;

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe($"OrleansRaft.Streams.{Name}", AgentsStage - 1, ReadLayoutAsync);

    public Task<IQueueAdapter> CreateAdapter()
    {
        // A host without a store learns that now, and not with its first event.
        _ = publisher.Store;
        return Task.FromResult<IQueueAdapter>(this);
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() => this;

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) =>
        Task.FromResult<IStreamFailureHandler>(new NoOpStreamDeliveryFailureHandler());

    public async Task QueueMessageBatchAsync<T>(
        StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token,
            Dictionary<string, object>? requestContext)
    {
        if (token is not null)
            throw new ArgumentException("The store numbers events itself, so pass no token. Nothing was published.",
                nameof(token));
        if (publisher.Serialize(streamId, events, requestContext) is not { Events.Length: > 0 } row) return;
        Activity? span =
            ProviderSpans.AreOn ? ProviderSpans.StartSend(Name, streamId.GetNamespace(), row.Events.Length) : null;
        await ProviderSpans.EndWith(span, publisher.PublishAsync(row));
    }

    /// <remarks>An agent asks for its cache and then for its receiver, in one turn.</remarks>
    public IQueueCache CreateQueueCache(QueueId queueId)
    {
        var subscriptions = ActivatorUtilities.CreateInstance<AgentSubscriptions>(services, Name, Agent);
        var receiver = ActivatorUtilities.CreateInstance<QueueReceiver>(
            services, publisher, _queues!, (int)queueId.GetNumericId(), subscriptions);
        ((FieldInfo)StreamTies.AgentPubSub.Member!)
            .SetValue(Agent, new AgentPubSub(subscriptions.PubSub, receiver.Cache));
        if (StreamTies.AgentLogger.Member is FieldInfo logger && logger.GetValue(Agent) is ILogger own and not AgentLogger)
            logger.SetValue(Agent, new AgentLogger(own));
        Agent.SetComponent(receiver);
        Agent.SetComponent(receiver.Cache);
        return receiver.Cache;
    }

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => Agent.GetComponent<QueueReceiver>()!;

    public IEnumerable<QueueId> GetAllQueues() => _ids;

    public IEnumerable<QueueId> GetQueuesForRange(IRingRange range) =>
        _ids.Where(id => range.InRange(id.GetUniformHashCode()));

    public QueueId GetQueueForStream(StreamId streamId) => _ids[_queues!.NumberOf(streamId.ToName())];

    public async Task<int> FindQueueAsync(StreamName stream) => (await publisher.GetQueuesAsync()).NumberOf(stream);

    public async Task RememberSubscribersAsync(FeedStream feed)
    {
        var pubSubs = services.GetRequiredService<OrleansPubSubs>();
        foreach (StreamName stream in (StreamName[])[feed.Name, feed.ResentName])
        {
            Subscribers found = await pubSubs.FindImplicitAsync(new(Name, stream.ToId()));
            await FeedSubscribers.MergeAsync(publisher, stream, found.Implicit, CancellationToken.None);
        }
    }

    public Task PublishAsync(StreamName stream, object item) =>
        publisher.PublishAsync(publisher.Serialize(stream.ToId(), [item], context: null));

    private async Task ReadLayoutAsync(CancellationToken token)
    {
        while (_queues is null)
        {
            try
            {
                Queues queues = await publisher.GetQueuesAsync().WaitAsync(token);
                // Events may be published for this silo's subscribers, even if it stops before it reads any.
                await services.GetRequiredKeyedService<KnownSubscribers>(Name)
                    .FindAbsentAsync(services.GetRequiredService<AbsentSubscribers>().Present).WaitAsync(token);
                _queues = queues;
            }
            catch (KeyValueException failure) when (failure is UnavailableException or OutcomeUnknownException)
            {
                StreamLog.Waiting(publisher.Logger, Name, failure.Message);
                await publisher.Runtime.DelayAsync(TimeSpan.FromSeconds(1), token);
            }
        }
        var ring = new HashRingBasedStreamQueueMapper(
            new HashRingStreamQueueMapperOptions { TotalQueueCount = _queues.Keys.Length }, Name);
        _ids = [.. ring.GetAllQueues().OrderBy(id => id.GetNumericId())];
    }
}
