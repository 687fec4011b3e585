using System.Collections.Concurrent;
using Orleans.Streams;

namespace Orleans.Raft.Chaos.Providers;

/// <summary>One stream, with its producer and its three subscribers.</summary>
/// <param name="usesOutbox">If false, the client publishes.</param>
internal sealed class CheckedStream(IClusterClient client, string key, bool usesOutbox)
{
    private readonly IAsyncStream<int> _stream = client.GetStreamProvider(Silos.Provider).Numbers(key);
    private readonly IProducerGrain _producer = client.GetGrain<IProducerGrain>(key);
    private readonly ISubscriberGrain[] _grains = [.. new[] { typeof(ImplicitGrain), typeof(ExplicitGrain) }
        .Select(type => client.GetGrain<ISubscriberGrain>(key, type.FullName))];
    private readonly ConcurrentQueue<Delivery> _atClient = [];
    private readonly ConcurrentQueue<int> _acknowledged = [];
    private int _last;

    public int Acknowledged => _acknowledged.Count;

    public int Repeated { get; private set; }

    /// <summary>How many deliveries the client has got.</summary>
    public int AtClient => _atClient.Count;

    public async Task SubscribeAsync()
    {
        foreach (ISubscriberGrain grain in _grains) await grain.Subscribe();
        await _stream.SubscribeAsync((number, token) =>
        {
            _atClient.Enqueue(new Delivery(number, token!.SequenceNumber));
            return Task.CompletedTask;
        });
        await _producer.ScheduleJob(TimeSpan.FromSeconds(20));
    }

    /// <summary>Publishes the next number. A number whose call has failed is not used again.</summary>
    public async Task ProduceAsync()
    {
        if (usesOutbox) _last = await _producer.Produce();
        else await _stream.OnNextAsync(++_last);
        _acknowledged.Enqueue(_last);
    }

    /// <summary>Says what is wrong; null if nothing is.</summary>
    public async Task<string?> CheckAsync()
    {
        int? stored = usesOutbox ? await _producer.GetStoredCount() : null;
        if (stored < _last) return $"{key}: the state counts {stored} events, and {_last} were acknowledged";
        int[] expected = stored is { } count ? [.. Enumerable.Range(1, count)] : [.. _acknowledged];
        List<Delivery>[] subscribers = [.. await Task.WhenAll(_grains.Select(grain => grain.GetDeliveries())),
            [.. _atClient]];
        Repeated = 0;
        foreach ((int subscriber, List<Delivery> all) in subscribers.Index())
        {
            Delivery[] first = [.. all.Distinct()];
            int[] numbers = Array.ConvertAll(first, delivery => delivery.Number);
            Repeated += all.Count - first.Length;
            // An append with an unknown outcome may land after later ones.
            IEnumerable<int> certain = numbers.Where(expected.ToHashSet().Contains);
            string? problem = numbers.Distinct().Count() < numbers.Length ? "got an event that was stored twice"
                : !first.SequenceEqual(first.OrderBy(delivery => delivery.Sequence)) ? "got events out of order"
                : numbers.Any(number => number > stored) ? "got an event without its state"
                : !certain.SequenceEqual(expected)
                ? $"lacks or reorders events, such as {expected.Except(numbers).FirstOrDefault()}"
                : null;
            if (problem is not null) return $"{key}: subscriber {subscriber} {problem}";
        }
        return await _producer.HasJobRun() ? null : $"{key}: the job has not run";
    }
}
