using System.Buffers.Binary;
using System.Diagnostics;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Bench;

/// <summary>What a producer does for each event.</summary>
internal enum ProducerStep
{
    Publish,

    /// <summary>Writes its state, and publishes nothing.</summary>
    Write,

    /// <summary>Writes its state with a staged event.</summary>
    Stage,
}

/// <summary>Publishes to the stream with its own key.</summary>
internal interface IProducerGrain : IGrainWithStringKey
{
    /// <summary>Publishes one event after the other, and returns their number.</summary>
    Task<int> PublishFor(string provider, ProducerStep step, int bytes, TimeSpan duration, TimeSpan pause);
}

internal interface IConsumerGrain : IGrainWithStringKey
{
    Task<int> Count();

    /// <summary>Returns each event's milliseconds from before it was published, and starts anew.</summary>
    Task<float[]> TakeDelays();
}

internal sealed class ProducerGrain([PersistentState("last", ApplicationSilo.RaftStorage)] IPersistentState<List<byte[]>> last)
    : Grain, IProducerGrain
{
    public async Task<int> PublishFor(string provider, ProducerStep step, int bytes, TimeSpan duration, TimeSpan pause)
    {
        IAsyncStream<byte[]> stream = this.GetStreamProvider(provider)
            .GetStream<byte[]>(ConsumerGrain.Namespace, this.GetPrimaryKeyString());
        int count = 0;
        for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < duration; count++)
        {
            byte[] content = new byte[bytes];
            Random.Shared.NextBytes(content);
            // All silos run on one machine, so they share this clock.
            BinaryPrimitives.WriteInt64LittleEndian(content, Stopwatch.GetTimestamp());
            last.State = [content];
            if (step == ProducerStep.Stage) this.StageEvent(stream, content);
            await (step == ProducerStep.Publish ? stream.OnNextAsync(content) : last.WriteStateAsync());
            await Task.Delay(pause);
        }
        return count;
    }
}

[ImplicitStreamSubscription(Namespace)]
internal sealed class ConsumerGrain : Grain, IConsumerGrain, IStreamSubscriptionObserver
{
    public const string Namespace = "bench";

    private readonly List<float> _delays = [];

    public Task<int> Count() => Task.FromResult(_delays.Count);

    public Task<float[]> TakeDelays()
    {
        float[] delays = [.. _delays];
        _delays.Clear();
        return Task.FromResult(delays);
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<byte[]>().ResumeAsync((content, _) =>
        {
            _delays.Add((float)Stopwatch.GetElapsedTime(BinaryPrimitives.ReadInt64LittleEndian(content))
                .TotalMilliseconds);
            return Task.CompletedTask;
        });
}
