using System.Data.Common;
using System.Net;
using System.Net.Sockets;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Streams;

namespace Orleans.Raft.Providers.Tests;

/// <summary>Which events become dead letters, and when a letter goes.</summary>
[Collection(nameof(SharedCluster))]
public sealed class DeadLetterTests(SharedCluster cluster)
{
    private static readonly Dictionary<string, Func<Exception>> Failures = new()
    {
        ["full store"] = () => new KvGrainException("MemoryFull", "full"),
        ["no connection"] = () => new IOException("wrapped", new SocketException()),
        ["503"] = () => new HttpRequestException("down", null, HttpStatusCode.ServiceUnavailable),
        ["database"] = () => new AggregateException(new FormatException(), new DatabaseError(isTransient: true)),
        ["the application's outage"] = () => new ArgumentException(SharedCluster.SaysOutage),
        ["404"] = () => new IOException("wrapped", new HttpRequestException("none", null, HttpStatusCode.NotFound)),
        ["constraint"] = () => new DatabaseError(isTransient: false),
        ["wrong key"] = () => new KvGrainException("EmptyKey", "empty"),
        ["the application's refusal"] = () => new TimeoutException(SharedCluster.SaysRefusal),
    };

    private readonly StreamInspector _inspector = new(cluster.Store);

    [Theory]
    [InlineData("full store", true)]
    [InlineData("no connection", true)]
    [InlineData("503", true)]
    [InlineData("database", true)]
    [InlineData("the application's outage", true)]
    [InlineData("404", false)]
    [InlineData("constraint", false)]
    [InlineData("wrong key", false)]
    [InlineData("the application's refusal", false)]
    public async Task An_outage_makes_no_dead_letter_and_a_refusal_does(string failure, bool isOutage)
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(space: "implicit");
        Recorder<int>[] subscribers = [Recorders.Of(stream), new()];
        foreach (Recorder<int> subscriber in subscribers)
        {
            int attempts = 0;
            subscriber.Before = number => number == 0 && ++attempts < 6 ? throw Failures[failure]()
                : Task.CompletedTask;
        }
        await stream.SubscribeAsync(subscribers[1]);
        await stream.PublishAsync(0, 2);
        foreach (Recorder<int> subscriber in subscribers)
            Assert.Equal(isOutage ? [0, 1] : [1], await subscriber.UntilAsync(1));
        Assert.Equal(isOutage ? 0 : 2, (await LettersOfAsync(stream)).Count);
    }

    [Fact]
    public async Task A_resent_letter_stays_if_its_subscriber_is_gone_and_can_go_to_the_present_ones()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        Recorder<int> gone = Refusing(0), present = new();
        StreamSubscriptionHandle<int> handle = await stream.SubscribeAsync(gone);
        await stream.PublishAsync(0, 2);
        await gone.UntilAsync(1);
        await handle.UnsubscribeAsync();
        await stream.SubscribeAsync(present);
        // A new subscription can also get the events from just before it.
        await stream.OnNextAsync(2);
        await present.UntilAsync(2);
        DeadLetter letter = Assert.Single(await LettersOfAsync(stream));

        Assert.True(await _inspector.ResendAsync(letter));
        await Wait.UntilAsync(async () =>
            await cluster.Store.CountAsync(KeyRange.Prefix(KeysOf(letter).Outbox + "resent/")) == 0);
        await stream.OnNextAsync(3);
        Assert.DoesNotContain(0, await present.UntilAsync(3));
        Assert.Equal([letter], await LettersOfAsync(stream));

        Assert.Equal("(1 dead letters sent again)", await cluster.RunAsync($"streams republish events {letter.Id}"));
        await present.UntilAsync(0);
        await Wait.UntilAsync(async () => (await LettersOfAsync(stream)).Count == 0);
        Assert.Equal(0, await cluster.Store.CountAsync(KeyRange.Prefix(KeysOf(letter).Resent)));
    }

    [Fact]
    public async Task A_resent_letter_that_is_refused_again_is_replaced_by_one_letter()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        Recorder<int> picky = Refusing(0);
        await stream.SubscribeAsync(picky);
        await stream.PublishAsync(0, 2);
        await picky.UntilAsync(1);
        DeadLetter first = Assert.Single(await LettersOfAsync(stream));
        await _inspector.ResendAsync(first);
        await Wait.UntilAsync(async () => !(await LettersOfAsync(stream)).Contains(first));
        Assert.True(await _inspector.DiscardAsync(Assert.Single(await LettersOfAsync(stream))));
    }

    [Fact]
    public async Task An_event_for_a_grain_that_has_not_resumed_its_subscription_becomes_a_dead_letter()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>();
        var grain = cluster.Client.GetGrain<IForgetfulGrain>(Guid.Parse(stream.StreamId.GetKeyAsString()));
        await grain.SubscribeAndDeactivate();
        await stream.OnNextAsync(7);
        await Wait.UntilAsync(async () => (await LettersOfAsync(stream)).Count > 0);
        DeadLetter letter = Assert.Single(await LettersOfAsync(stream));
        Assert.Contains("must resume", letter.Reason);

        await grain.Resume();
        await _inspector.ResendAsync(letter);
        Assert.Equal([7], await Recorders.Of(stream).NextAsync(1));
        await Wait.UntilAsync(async () => (await LettersOfAsync(stream)).Count == 0);
    }

    [Fact]
    public async Task A_stream_whose_id_does_not_fit_its_implicit_subscriber_makes_dead_letters_and_stops_nothing()
    {
        IAsyncStream<int> odd =
            cluster.Client.GetStreamProvider(SharedCluster.Streams).GetStream<int>("implicit", "no GUID");
        var subscriber = new Recorder<int>();
        await odd.SubscribeAsync(subscriber);
        await odd.PublishAsync(0, 2);
        foreach (IAsyncStream<int> other in Enumerable.Range(0, 10).Select(_ =>
            cluster.NewStream<int>(space: "implicit")))
        {
            await other.OnNextAsync(1);
            Assert.Equal([1], await Recorders.Of(other).NextAsync(1));
        }
        Assert.Equal([0, 1], await subscriber.NextAsync(2));
        await Wait.UntilAsync(async () => (await LettersOfAsync(odd)).Count == 2);
        Assert.All(await LettersOfAsync(odd), letter => Assert.Contains("does not fit the key", letter.Reason));
    }

    [Fact]
    public async Task Each_event_of_a_subscriber_that_refuses_even_empty_calls_becomes_a_dead_letter()
    {
        IAsyncStream<int> stream = cluster.NewStream<int>(space: "broken");
        await stream.PublishAsync(0, 3);
        await Wait.UntilAsync(async () => (await LettersOfAsync(stream)).Count == 3);
    }

    private static Recorder<int> Refusing(int refused) =>
        new() { Before = number => number == refused ? throw new FormatException() : Task.CompletedTask };

    private static QueueRowKeys KeysOf(DeadLetter letter) =>
        new StreamKeys(letter.Service, letter.Provider).Queue(letter.Queue);

    private async Task<List<DeadLetter>> LettersOfAsync(IAsyncStream stream) =>
        await _inspector.GetDeadLettersAsync().Where(letter => letter.Stream == $"{stream.StreamId}").ToListAsync();

    private sealed class DatabaseError(bool isTransient) : DbException
    {
        public override bool IsTransient => isTransient;
    }
}

public interface IForgetfulGrain : IGrainWithGuidKey
{
    Task SubscribeAndDeactivate();

    Task Resume();
}

/// <summary>Does not resume its subscription when it is activated.</summary>
public sealed class ForgetfulGrain : Grain, IForgetfulGrain
{
    private IAsyncStream<int> Stream =>
        this.GetStreamProvider(SharedCluster.Streams).GetStream<int>("plain", this.GetPrimaryKey());

    public async Task SubscribeAndDeactivate()
    {
        await Stream.SubscribeAsync(Recorders.Of(Stream));
        DeactivateOnIdle();
    }

    public async Task Resume() =>
        await (await Stream.GetAllSubscriptionHandles()).Single().ResumeAsync(Recorders.Of(Stream));
}
