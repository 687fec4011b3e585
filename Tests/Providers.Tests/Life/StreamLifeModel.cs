using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Serialization;

namespace Orleans.Raft.Providers.Tests;

/// <summary>A dead letter with its event. An implicit subscriber has its stream's key as its id.</summary>
internal sealed record LifeLetter(DeadLetter Letter, Guid Stream, Guid Subscriber, int Number);

/// <summary>The rule: every acknowledged event ends at each subscriber of its stream, or in a dead letter.</summary>
internal sealed class StreamLifeModel(StreamWorld world)
{
    /// <summary>How often each subscriber must have taken each event, unless a dead letter holds it.</summary>
    private readonly Dictionary<(Guid Subscriber, int Number), int> _owed = [];

    /// <summary>The debts that a dead letter has shown. They outlast their subscription.</summary>
    private readonly HashSet<(Guid Subscriber, int Number)> _lettered = [];

    /// <summary>Such a letter is deleted when any subscriber takes its event, so resending it promises nothing.</summary>
    private readonly HashSet<(int Queue, string Id)> _republished = [];

    private readonly Dictionary<Guid, Guid> _subscriberOf = [];

    /// <summary>The stream of each event that may appear.</summary>
    private readonly Dictionary<int, Guid> _allowed = [];

    /// <summary>The events that were published one after the other, and must first arrive in that order.</summary>
    private readonly HashSet<int> _ordered = [];

    private readonly Dictionary<Guid, Guid> _streamOf = [];

    /// <summary>The explicit subscribers whose subscriptions have not ended.</summary>
    public List<Guid> Subscribers { get; } = [];

    /// <summary>The subscribers that had no observer at some time.</summary>
    public HashSet<Guid> Deaf { get; } = [];

    public HashSet<int> EverPoison { get; } = [];

    public int Debts => _owed.Count;

    public Guid StreamOf(Guid subscriber) => _streamOf.GetValueOrDefault(subscriber, subscriber);

    public void NoteSubscribed(Guid subscriber, Guid stream, Guid subscription)
    {
        (_streamOf[subscriber], _subscriberOf[subscription]) = (stream, subscriber);
        Subscribers.Add(subscriber);
    }

    public void NoteEnded(Guid subscriber)
    {
        Subscribers.Remove(subscriber);
        Deaf.Add(subscriber);
        foreach ((Guid, int) debt in _owed.Keys.Where(debt =>
            debt.Subscriber == subscriber).Except(_lettered).ToArray())
            _owed.Remove(debt);
    }

    public void NoteAcknowledged(Guid stream, int number, bool isOrdered)
    {
        if (!_allowed.TryAdd(number, stream)) return;
        if (isOrdered) _ordered.Add(number);
        foreach (Guid subscriber in Subscribers.Where(one => StreamOf(one) == stream).Append(stream))
            _owed[(subscriber, number)] = 1;
    }

    public void NoteResent(LifeLetter letter)
    {
        if (_republished.Contains((letter.Letter.Queue, letter.Letter.Id))) return;
        _lettered.Add((letter.Subscriber, letter.Number));
        _owed.TryAdd((letter.Subscriber, letter.Number), 1);
    }

    /// <summary>The stream's implicit subscriber must get the event once more than it had.</summary>
    public void NoteRepublished(LifeLetter letter, int had)
    {
        _republished.Add((letter.Letter.Queue, letter.Letter.Id));
        _owed.Remove((letter.Subscriber, letter.Number));
        _owed[(letter.Stream, letter.Number)] = had + 1;
    }

    public async Task<List<LifeLetter>> ListLettersAsync(IServiceProvider silo)
    {
        var store = silo.GetRequiredService<IKeyValueStore>().ForProviders();
        List<LifeLetter> letters = [];
        await foreach (DeadLetter letter in new StreamInspector(store).GetDeadLettersAsync())
        {
            byte[] key = ProviderKeys.Encode(new StreamKeys(letter.Service, letter.Provider).Queue(letter.Queue)
                .DeadLetters + letter.Id);
            if (await store.GetAsync(key) is not { } stored) continue;
            var row = EventRow.Decode(key, DeadLetterRow.Decode(key, stored).Row);
            var stream = Guid.Parse(row.Stream.Key);
            letters.Add(new(letter, stream, _subscriberOf.GetValueOrDefault(row.OnlyFor!.Value, stream),
                (int)silo.GetRequiredService<Serializer>().Deserialize<object>(row.Events.Single())!));
        }
        Assert.All(letters, one => Assert.True(
            one.Letter.Reason.Contains("no observer", StringComparison.Ordinal) ? Deaf.Contains(one.Subscriber)
                : one.Letter.Reason == "FormatException: poison" && EverPoison.Contains(one.Number),
            $"An outage has made the letter {one}."));
        _ordered.ExceptWith(letters.Select(letter => letter.Number));
        return letters;
    }

    /// <summary>Checks the rule while no event is on its way.</summary>
    public void Check(List<LifeLetter> letters)
    {
        (Guid Subscriber, int Number)[] taken = [.. world.Taken];
        Assert.All(_owed, debt => Assert.True(taken.Count(one => one == debt.Key) >= debt.Value
            || letters.Exists(letter => (letter.Subscriber, letter.Number) == debt.Key), "The event is lost."));
        Assert.All(taken, one => Assert.Equal(_allowed.GetValueOrDefault(one.Number), StreamOf(one.Subscriber)));
        Assert.All(taken.Where(one => _ordered.Contains(one.Number) && _owed.ContainsKey(one)).Distinct()
            .GroupBy(one => one.Subscriber, one => one.Number), numbers => Assert.Equal(numbers.Order(), numbers));
    }
}
