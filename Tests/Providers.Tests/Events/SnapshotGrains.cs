using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Raft.EventSourcing;

namespace Orleans.Raft.Providers.Tests;

public interface ITallyGrain : IGrainWithGuidKey
{
    /// <summary>Raises so many events, one at a time.</summary>
    Task Add(int events);

    /// <summary>Also returns how many events this activation has applied, and deactivates it.</summary>
    Task<(int Total, int Applied)> Describe();
}

[GenerateSerializer]
public sealed record Tick(int Amount);

[GenerateSerializer]
public sealed class Tally
{
    [Id(0)]
    public int Sum { get; set; }
}

/// <summary><see cref="Tally"/> as a later build has it.</summary>
[GenerateSerializer]
public sealed class WiderTally
{
    [Id(0)]
    public int Sum { get; set; }

    [Id(1)]
    public int Ticks { get; set; }
}

[GenerateSerializer]
public sealed class HiddenTally
{
    [NonSerialized]
    private int _ticks;

    [Id(0)]
    public int Sum { get; set; }

    public int Count(int more) => _ticks += more;
}

/// <summary>Each subclass stands for one build of a grain.</summary>
/// <param name="apply">Adds an amount to the state, and returns the total that the build shows.</param>
public abstract class TallyGrain<TState>(Func<TState, int, int> apply) : JournaledGrain<TState, Tick>, ITallyGrain
    where TState : class, new()
{
    private int _applied;

    public async Task Add(int events)
    {
        for (int i = 0; i < events; i++)
        {
            RaiseEvent(new Tick(1));
            await ConfirmEvents();
        }
        DeactivateOnIdle();
    }

    public Task<(int Total, int Applied)> Describe()
    {
        DeactivateOnIdle();
        return Task.FromResult((apply(State, 0), _applied));
    }

    protected override void TransitionState(TState state, Tick @event)
    {
        _applied++;
        apply(state, @event.Amount);
    }
}

public sealed class FirstTally() : TallyGrain<Tally>((state, amount) => state.Sum += amount);

[SnapshotVersion(1)]
public sealed class DoublingTally() : TallyGrain<Tally>((state, amount) => state.Sum += 2 * amount);

[LogConsistencyProvider(ProviderName = SnapshotCluster.Binary)]
public sealed class NarrowTally() : TallyGrain<Tally>((state, amount) => state.Sum += amount);

[LogConsistencyProvider(ProviderName = SnapshotCluster.Binary)]
public sealed class WideTally() : TallyGrain<WiderTally>((state, amount) => state.Ticks += amount);

[LogConsistencyProvider(ProviderName = SnapshotCluster.Never)]
public sealed class UnsnapshottedTally() : TallyGrain<Tally>((state, amount) => state.Sum += amount);

[LogConsistencyProvider(ProviderName = SnapshotCluster.Truncating)]
public sealed class TruncatedTally() : TallyGrain<Tally>((state, amount) => state.Sum += amount);

[LogConsistencyProvider(ProviderName = SnapshotCluster.Truncating)]
public sealed class UnserializedTally() : TallyGrain<HiddenTally>((state, amount) => state.Count(amount));

[SnapshotVersion(1), LogConsistencyProvider(ProviderName = SnapshotCluster.Truncating)]
public sealed class OtherTruncatedTally() : TallyGrain<Tally>((state, amount) => state.Sum += amount);
