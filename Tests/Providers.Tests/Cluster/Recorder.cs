using System.Collections.Concurrent;
using System.Threading.Channels;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A subscriber that keeps what it takes.</summary>
internal sealed class Recorder<T> : IAsyncObserver<T>
{
    private readonly Channel<(T Item, StreamSequenceToken Token)> _taken =
        Channel.CreateUnbounded<(T, StreamSequenceToken)>();
    private readonly Channel<Exception> _errors = Channel.CreateUnbounded<Exception>();

    /// <summary>Runs before an event is taken. If it throws, the event is refused.</summary>
    public Func<T, Task> Before { get; set; } = _ => Task.CompletedTask;

    /// <summary>The tokens of the events that <see cref="NextAsync"/> has returned.</summary>
    public List<StreamSequenceToken> Tokens { get; } = [];

    public async Task OnNextAsync(T item, StreamSequenceToken? token = null)
    {
        await Before(item);
        _taken.Writer.TryWrite((item, token!));
    }

    public Task OnErrorAsync(Exception ex) => _errors.Writer.WriteAsync(ex).AsTask();

    public async Task<List<T>> NextAsync(int count)
    {
        List<T> items = [];
        while (items.Count < count)
        {
            (T item, StreamSequenceToken token) = await _taken.Reader.ReadAsync().AsTask().WaitAsync(Wait.Deadline);
            items.Add(item);
            Tokens.Add(token);
        }
        return items;
    }

    /// <summary>The first deliveries, up to and including an event.</summary>
    public async Task<List<T>> UntilAsync(T last)
    {
        List<T> items = [];
        while (!items.Contains(last)) items.AddRange(await NextAsync(1));
        return [.. items.Distinct()];
    }

    public Task<Exception> NextErrorAsync() => _errors.Reader.ReadAsync().AsTask().WaitAsync(Wait.Deadline);
}

/// <summary>The recorders of grains, which outlive their activations.</summary>
internal static class Recorders
{
    private static readonly ConcurrentDictionary<Guid, Recorder<int>> s_all = [];

    public static Recorder<int> Of(Guid id) => s_all.GetOrAdd(id, _ => new());

    public static Recorder<int> Of(IAsyncStream stream) => Of(Guid.Parse(stream.StreamId.GetKeyAsString()));

    public static async Task PublishAsync(this IAsyncStream<int> stream, int first, int count)
    {
        foreach (int number in Enumerable.Range(first, count)) await stream.OnNextAsync(number);
    }
}
