using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Orleans.Raft.OldData.Tests;

internal static class StreamReading
{
    /// <summary>Reads a stream from its beginning, until it has seen so many different events.</summary>
    public static async Task<List<string>> ReadAsync<T>(
        IServiceProvider silo, StreamId stream, int count, Func<T, string> show)
    {
        var observer = new Observer<T>();
        StreamSubscriptionHandle<T> subscription = await silo.GetRequiredService<IClusterClient>()
            .GetStreamProvider(IndexesAndLogs.Streams).GetStream<T>(stream)
            .SubscribeAsync(observer, StreamSubscriptionStartPosition.EarliestAvailable);
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        List<string> events = [];
        while (events.Count < count)
        {
            // A stream may deliver an event again.
            string next = show(await observer.Events.Reader.ReadAsync(deadline.Token));
            if (!events.Contains(next)) events.Add(next);
        }
        await subscription.UnsubscribeAsync();
        return events;
    }

    private sealed class Observer<T> : IAsyncObserver<T>
    {
        public Channel<T> Events { get; } = Channel.CreateUnbounded<T>();

        public Task OnNextAsync(T item, StreamSequenceToken? token = null) => Events.Writer.WriteAsync(item).AsTask();

        public Task OnErrorAsync(Exception ex)
        {
            Events.Writer.TryComplete(ex);
            return Task.CompletedTask;
        }
    }
}
