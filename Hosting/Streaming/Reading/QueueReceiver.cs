using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Streams;
using Orleans.Streams.Filtering;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Starts and stops a queue's reader for Orleans' agent, and gives the agent notices instead of events.
/// </summary>
#pragma warning disable CA1001 // Orleans calls Shutdown, not Dispose.
internal sealed class QueueReceiver : IQueueAdapterReceiver
#pragma warning restore CA1001
{
    /// <summary>Waiting for the answers that are on their way spares the subscribers some repeated events.</summary>
    private static readonly TimeSpan LastAnswersTime = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _callsEnded;
    private readonly TimeProvider _time;
    private readonly QueueReader _reader;
    private Task _loop = Task.CompletedTask;
    private CancellationTokenRegistration? _agentStop;

    public QueueReceiver(Publisher publisher, Queues queues, int number, ISubscriptions subscriptions,
        Named<IStreamFilter> filters, IOptions<SiloMessagingOptions> messaging, ILocalSiloDetails silo)
    {
        _time = publisher.Runtime.Time;
        _callsEnded = new(Timeout.InfiniteTimeSpan, _time);
        var queue = new QueueContext(publisher, queues, number, _stopping.Token);
        Cache = new QueueCache(queue, new QueueIndex(queue))
        {
            HasFilter = filters.Find(publisher.Provider) is not null,
            ClientTimeout = messaging.Value.ClientDropTimeout,
            CallsEnded = _callsEnded.Token,
            Subscriptions = subscriptions,
        };
        _reader = new QueueReader(Cache, silo.Name);
    }

    public QueueCache Cache { get; }

    public Task Initialize(TimeSpan timeout)
    {
        _loop = _reader.RunAsync();
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) => Cache.WaitForNoticesAsync();

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        // An agent that stops cancels this token first. It calls Shutdown only after it has disposed all cursors.
        _agentStop ??= cancellationToken.Register(Stop);
        return Cache.WaitForNoticesAsync();
    }

    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    public async Task Shutdown(TimeSpan timeout)
    {
        _agentStop?.Unregister();
        Stop();
        await _loop;
        using var limit = new CancellationTokenSource(timeout, _time);
        using (_reader) await _reader.FinishAsync(limit.Token);
    }

    private void Stop()
    {
        _stopping.Cancel();
        _callsEnded.CancelAfter(LastAnswersTime);
    }
}
