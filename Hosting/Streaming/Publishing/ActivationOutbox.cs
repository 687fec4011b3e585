using System.Buffers;
using System.Collections.Concurrent;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Streaming;

/// <summary>
/// Ties an <see cref="Streaming.Outbox"/> to an activation. It knows which states can store events, and takes the staged
/// events along when the activation migrates, as Orleans does with unsaved changes.
/// </summary>
internal sealed class ActivationOutbox(IGrainContext grain) : IOutbox, IGrainMigrationParticipant
{
    private const string MigrationKey = "orleans.raft.outbox";

    private static readonly ConcurrentDictionary<Type, int> s_declaredStates = [];

    // The states that can store events. The holder is null after a migration, and if several states have the name.
    private (string Name, object? Holder)[] _states = [];

    // A silo without streams does not say which states of a migrating activation it has read.
    private bool _statesAreUnknown;
    private Outbox? _outbox;

    public Outbox Outbox => _outbox ??= Open([]);

    private Outboxes Outboxes => grain.ActivationServices.GetRequiredService<Outboxes>();

    public static ActivationOutbox Of(IGrainContext grain)
    {
        if (grain.GetComponent<ActivationOutbox>() is not { } outbox) grain.SetComponent(outbox = new(grain));
        return outbox;
    }

    /// <exception cref="InvalidOperationException">The grain has no state, or one that cannot store events.</exception>
    public void RequireOnlyOwnStates()
    {
        if (_statesAreUnknown) return;
        if (_states.Length == 0) throw NotOurs($"{grain.GrainId} has no state that can publish events.");
        if (_states.Length < s_declaredStates.GetOrAdd(grain.GrainInstance!.GetType(), CountDeclaredStates))
            throw NotOurs($"{grain.GrainId} also has a state that cannot publish events, so name the event's state.");
    }

    /// <returns>Null if the name cannot be found out.</returns>
    /// <exception cref="InvalidOperationException">The state cannot store events.</exception>
    public string? NameOf<TState>(IStorage<TState> state) where TState : class
    {
        foreach ((string name, object? holder) in _states)
            if (holder is IGrainState<TState> held && ReferenceEquals(held.State, state.State)) return name;
        string? told = NameProbe.Of(state);
        return _statesAreUnknown || Array.Exists(_states, known => known.Holder is null && known.Name == (told ?? known.Name))
            ? told
            : throw NotOurs($"The state '{told ?? typeof(TState).Name}' of {grain.GrainId} cannot publish events.");
    }

    public void KeepAll() => _outbox?.KeepAll();

    public void NoteRead(HeldState state, bool takesEvents)
    {
        _outbox?.Discard(state);
        if (!takesEvents) return;
        int known = Array.FindIndex(_states, other => other.Name == state.Name);
        if (known < 0) _states = [.. _states, (state.Name, state.Holder)];
        else if (_states[known].Holder != state.Holder) _states[known].Holder = null;
    }

    public IStagedEvents? Take(HeldState state) => _outbox?.Take(state);

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        // Orleans does not tell which silo it has chosen. One without the streams would store the changes alone.
        if (_outbox?.Staged is [_, ..] staged && !Outboxes.AllHostsHave(grain.GrainId.Type, staged))
        {
            CarriedStates.Of(grain).LeaveBehind(dehydrationContext);
            StreamLog.LeavesStaged(Outboxes.Logger, grain.GrainId, staged.Count);
            _outbox = null;
        }
        string[]? names = _statesAreUnknown ? null : Array.ConvertAll(_states, state => state.Name);
        if (dehydrationContext.TryAddValue(MigrationKey, new MovingOutbox(names, _outbox?.Staged ?? []))) _outbox = null;
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        rehydrationContext.TryGetValue(MigrationKey, out MovingOutbox? moved);
        _statesAreUnknown = moved?.StateNames is null;
        _states = Array.ConvertAll(moved?.StateNames ?? [], name => (name, (object?)null));
        if (moved?.Events.Count > 0) _outbox = Open(moved.Events);
    }

    private static InvalidOperationException NotOurs(string problem) => new($"{problem} Only a state that was read from a "
        + "grain storage of Orleans.Raft can, and no transactional one. Nothing was staged. OnNextAsync needs no state.");

    /// <summary>The fewest different state names that a constructor of the class asks for.</summary>
    private static int CountDeclaredStates(Type grainClass) => grainClass.GetConstructors()
        .Select(constructor => constructor.GetParameters()
            .Select(parameter => parameter.GetCustomAttribute<PersistentStateAttribute>() is { } state
                ? state.StateName ?? parameter.Name
                : null)
            .OfType<string>().Distinct().Count())
        .DefaultIfEmpty().Min();

    private Outbox Open(List<StagedEvent> staged)
    {
        // A grain that has undone a refused change need not drop its events.
        Outboxes.AfterDeactivation(grain, () => _outbox?.Staged.Count(one => !one.IsRefused) ?? 0);
        return new Outbox(Outboxes.PublisherOf)
        {
            Staged = staged,
            Dropped = count => StreamLog.DroppedRefused(Outboxes.Logger, grain.GrainId, count),
        };
    }

    /// <summary>Orleans tells a state's name only as the key under which the state would migrate.</summary>
    private sealed class NameProbe : IDehydrationContext
    {
        private const string Prefix = "state.";

        private string? _name;

        public IEnumerable<string> Keys => [];

        public static string? Of(object state)
        {
            var probe = new NameProbe();
            (state as IGrainMigrationParticipant)?.OnDehydrate(probe);
            return probe._name;
        }

        public void AddBytes(string key, ReadOnlySpan<byte> value) => TryAddValue(key, 0);

        public void AddBytes<T>(string key, Action<T, IBufferWriter<byte>> valueWriter, T value) => TryAddValue(key, 0);

        public bool TryAddValue<T>(string key, T? value)
        {
            if (key.StartsWith(Prefix, StringComparison.Ordinal)) _name = key[Prefix.Length..];
            return true;
        }
    }
}

/// <summary>What a migrating activation takes along.</summary>
/// <param name="StateNames">The states that can store events; null if they are unknown.</param>
[GenerateSerializer]
[Alias("Orleans.Raft.MovingOutbox")]
internal sealed record MovingOutbox([property: Id(0)] string[]? StateNames, [property: Id(1)] List<StagedEvent> Events);
