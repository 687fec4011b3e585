using System.Collections.Concurrent;
using Orleans.Runtime.Placement;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace Orleans.Raft.Providers.Tests;

/// <summary>The world outside the silos: what subscribers have taken, and what makes them fail.</summary>
public sealed class StreamWorld
{
    public const string Provider = "life";

    private int _refusedWrites;

    /// <summary>How often the full store has refused a subscriber's write.</summary>
    public int RefusedWrites => _refusedWrites;

    /// <summary>Each subscriber's events, in the order of their arrival.</summary>
    public ConcurrentQueue<(Guid Subscriber, int Number)> Taken { get; } = [];

    /// <summary>The events that trip a bug in every subscriber.</summary>
    public ConcurrentDictionary<int, bool> Poison { get; } = [];

    /// <summary>The subscribers whose database is down.</summary>
    public ConcurrentDictionary<Guid, bool> Down { get; } = [];

    /// <summary>The stream of each subscribed grain that resumes its subscription when it is activated.</summary>
    public ConcurrentDictionary<Guid, Guid> Resumed { get; } = [];

    public static IAsyncStream<int> StreamOf(IStreamProvider provider, Guid key) =>
        provider.GetStream<int>("life", key);

    public void NoteRefusedWrite() => Interlocked.Increment(ref _refusedWrites);

    public Task TakeAsync(Guid subscriber, int number)
    {
        if (Down.ContainsKey(subscriber)) throw new IOException("down", new System.Net.Sockets.SocketException());
        if (Poison.ContainsKey(number)) throw new FormatException("poison");
        Taken.Enqueue((subscriber, number));
        return Task.CompletedTask;
    }
}

[GenerateSerializer]
public sealed class Numbers
{
    [Id(0)]
    public List<int> All { get; set; } = [];
}

public interface IMovableGrain : IGrainWithGuidKey
{
    Task MoveTo(SiloAddress silo);

    Task Restart();
}

public abstract class MovableGrain : Grain, IMovableGrain
{
    public Task MoveTo(SiloAddress silo)
    {
        RequestContext.Set(IPlacementDirector.PlacementHintKey, silo);
        MigrateOnIdle();
        return Task.CompletedTask;
    }

    public Task Restart()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    protected IAsyncStream<int> StreamOf(Guid key) =>
        StreamWorld.StreamOf(this.GetStreamProvider(StreamWorld.Provider), key);
}

public interface IListenerGrain : IMovableGrain;

/// <summary>The implicit subscriber. It writes its state for each event, so a full store stops it.</summary>
[ImplicitStreamSubscription("life")]
public sealed class ListenerGrain(StreamWorld world, [PersistentState("last")] IPersistentState<Numbers> last)
    : MovableGrain, IListenerGrain, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) => handleFactory.Create<int>().ResumeAsync(
        async (number, _) =>
        {
            last.State.All = [number];
            try
            {
                await last.WriteStateAsync();
            }
            catch (Exception failure) when (failure.GetBaseException() is KeyValue.StoreFullException)
            {
                world.NoteRefusedWrite();
                throw;
            }
            await world.TakeAsync(this.GetPrimaryKey(), number);
        });
}

public interface IFanGrain : IMovableGrain
{
    /// <returns>The subscription's id.</returns>
    Task<Guid> Subscribe(Guid stream);

    Task Unsubscribe(Guid stream);
}

/// <summary>An explicit subscriber of one stream.</summary>
public sealed class FanGrain(StreamWorld world) : MovableGrain, IFanGrain
{
    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (!world.Resumed.TryGetValue(this.GetPrimaryKey(), out Guid stream)) return;
        foreach (StreamSubscriptionHandle<int> handle in await StreamOf(stream).GetAllSubscriptionHandles())
            await handle.ResumeAsync(TakeAsync);
    }

    public async Task<Guid> Subscribe(Guid stream) => (await StreamOf(stream).SubscribeAsync(TakeAsync)).HandleId;

    public async Task Unsubscribe(Guid stream)
    {
        foreach (StreamSubscriptionHandle<int> handle in await StreamOf(stream).GetAllSubscriptionHandles())
            await handle.UnsubscribeAsync();
    }

    private Task TakeAsync(int number, StreamSequenceToken? token) => world.TakeAsync(this.GetPrimaryKey(), number);
}

public interface IAuthorGrain : IMovableGrain
{
    /// <summary>Changes the state and stages an event about that, without a write.</summary>
    Task Change(int number);

    /// <summary>Writes the state, and returns the numbers that are stored.</summary>
    Task<int[]> Save();
}

/// <summary>Publishes to the stream with its own key, through the outbox.</summary>
public sealed class AuthorGrain([PersistentState("numbers")] IPersistentState<Numbers> numbers)
    : MovableGrain, IAuthorGrain
{
    public Task Change(int number)
    {
        numbers.State.All.Add(number);
        this.StageEvent(StreamOf(this.GetPrimaryKey()), number);
        return Task.CompletedTask;
    }

    public async Task<int[]> Save()
    {
        try
        {
            await numbers.WriteStateAsync();
        }
        catch (Exception failure) when (failure.GetBaseException() is KeyValue.StoreFullException)
        {
            await numbers.ReadStateAsync();
        }
        return [.. numbers.State.All];
    }
}
