using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Core;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.States;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// What one activation writes together: the states of a <c>WriteStatesAsync</c>, and its staged reminders, keys, calls
/// and entries. The reminders move with a migrating activation, as its unsaved changes do. Used only within the grain's
/// turns.
/// </summary>
internal sealed class ActivationWrites(IGrainContext grain) : IGrainMigrationParticipant
{
    private const string RemindersKey = "orleans.raft.reminders";
    private const string LacksStateKey = "orleans.raft.lacks-state";
    private const string ExpiringKey = "orleans.raft.expiring";

    private StagedChanges? _staged;

    /// <summary>The states whose rows the silo may remember for patches.</summary>
    private (StateStore Store, string Name)[] _large = [];

    /// <summary>The states that may expire, and that the activation has last seen in the store.</summary>
    private ExpiringState[] _expiring = [];

    /// <summary>
    /// Invariant: at most one commit is open. Two could each hold a state that the other waits for, or store a part of the other's change.
    /// </summary>
    private JointCommit? _latest;

    /// <summary>Whether the activation may have a state in the store, whose write would take the reminders.</summary>
    private bool _mayHaveState;

    /// <summary>The states whose stored form this activation has seen since its migration; null without one.</summary>
    private HashSet<object>? _seen;

    /// <exception cref="InvalidOperationException">No write would ever store them.</exception>
    public StagedChanges Staged => _mayHaveState || Collections is not [] || Atomic is { IsOpen: true }
        ? _staged ??= new StagedChanges(grain, [])
        : throw new InvalidOperationException($"{grain.GrainId} has no state that was read from a grain storage of Orleans.Raft, so no "
            + "write can store a reminder, a key or a call. Nothing was staged. RegisterOrUpdateReminder, CommitAsync "
            + "and atomic methods need no state.");

    public bool HasStaged => _staged is { HasWaiting: true };

    public bool HasStagedKeys => _staged?.Staged.Exists(one => one.Keys is not null) == true;

    /// <summary>Null unless the grain has atomic methods, or <c>[Atomic]</c> on its class.</summary>
    public AtomicGrain? Atomic { get; private set; }

    public GrainCollection[] Collections { get; private set; } = [];

    public CarriedStates Carried => CarriedStates.Of(grain);

    public static ActivationWrites Of(IGrainContext grain)
    {
        if (grain.GetComponent<ActivationWrites>() is not { } writes) grain.SetComponent(writes = new(grain));
        return writes;
    }

    public void Add(GrainCollection collection) => Collections = [.. Collections, collection];

    /// <inheritdoc cref="StagedChanges.ListOf"/>
    public List<StagedChange> ListStaged(GrainCollection collection) => _staged?.ListOf(collection) ?? [];

    /// <summary>The commit that a change of a state belongs to; null if the state is all that changes.</summary>
    public JointCommit? CommitFor(object holder, bool clears)
    {
        if (!clears && _latest?.Awaits(holder) == true) return _latest;
        if (!HasStaged) return null;
        var alone = new JointCommit(this);
        alone.Add(holder, () => Task.CompletedTask);
        return alone;
    }

    /// <inheritdoc cref="StagedChanges.Take"/>
    public StagedChanges.Taken? TakeStaged(object[]? holders) => _staged?.Take(holders);

    public void DropStaged() => _staged?.Staged.RemoveAll(one => !one.IsBeingWritten);

    public void NoteRead(object holder)
    {
        _mayHaveState = true;
        _staged?.Discard(holder);
        // The changes of a failed write without states belong to the activation.
        _staged?.Discard(holder: this);
        NoteCompared(holder);
    }

    /// <summary>Whether the state has come from another silo, and this one has not seen its stored form.</summary>
    public bool HasMigratedWith(object holder) => _seen?.Contains(holder) == false;

    public void NoteCompared(object holder) => _seen?.Add(holder);

    /// <summary>Call it after each read and change of a state that may expire.</summary>
    public void RecordExpiring(ExpiringState state, bool isStored)
    {
        if (_expiring.Contains(state) == isStored) return;
        SetExpiring(isStored ? [.. _expiring, state] : [.. _expiring.Except([state])]);
    }

    /// <summary>Lets the silo forget the state's row when the activation ends.</summary>
    public void RecordLargeWrite(StateStore store, StateRecord state)
    {
        if (_large.AsSpan().Contains((store, state.Name))) return;
        _large = [.. _large, (store, state.Name)];
        if (_large.Length > 1) return;
        // The continuation must not keep this request's context alive, nor need the grain's scheduler.
        using (ExecutionContext.SuppressFlow())
            _ = grain.Deactivated.ContinueWith(_ => ForgetRows(), store.Runtime.Scheduler);
    }

    /// <param name="states">Each with the object that Orleans passes to the grain storage for it.</param>
    public Task WriteAsync((IStorage State, object Holder)[] states)
    {
        // The writes of an atomic method join its commit.
        if (Atomic is { IsRunning: true }) return Together.AllAsync(states.Select(one => one.State.WriteStateAsync()));
        JointCommit commit = _latest is { IsOpen: true } ? _latest : _latest = new JointCommit(this);
        _staged?.Bind(Array.ConvertAll(states, state => state.Holder));
        // Orleans calls the grain storage only in a later turn, so all states have joined by then.
        return Together.AllAsync(states.Select(one => commit.Add(one.Holder, () => WriteOneAsync(one.State, commit))));
    }

    /// <summary>
    /// Returns once the present changes of the collections are stored, and whatever else belongs to no state's write.
    /// Calls that wait for the same commit share the next one.
    /// </summary>
    /// <param name="place">A state of the grain, which need not exist.</param>
    public async Task WriteWithoutStatesAsync(SiloStates silo, StateAddress place)
    {
        if (Atomic?.DefersWrite() == true) return;
        while (Atomic is { IsOpen: true }) await Atomic.CallEnded;
        List<StagedChange> staged = Staged.Staged;
        List<StagedChange> own = staged.FindAll(one => one.Collection is not null || IsFree(one));
        while (own.Find(one => !one.IsStored) is { } next)
        {
            if (staged.Find(one => one.IsBeingWritten && next.Excludes(one)) is { Write: { } write })
            {
                await write;
                continue;
            }
            if (!staged.Contains(next) || !IsFree(next)) throw NotWritten(next);
            await new JointCommit(this).CommitWithoutStatesAsync(silo, place);
        }

        bool IsFree(StagedChange one) => one.Holders?.Contains(this) != false;

        InconsistentStateException NotWritten(StagedChange one) => new($"The {one.Description} of {grain.GrainId} was "
            + "dropped, or belongs to the write of a state, which has failed or has not begun. It was not written.");
    }

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (!_mayHaveState) dehydrationContext.TryAddValue(LacksStateKey, true);
        if (_expiring is not []) dehydrationContext.TryAddValue(ExpiringKey, _expiring);
        // An atomic call knows only the states that were read. Of what is staged, only reminders can move.
        if (Atomic is not null || _staged?.Staged.Exists(one => !one.IsReminder) == true)
        {
            Carried.LeaveBehind(dehydrationContext);
            return;
        }
        if (!Carried.Dehydrate(dehydrationContext)) return;
        if (_staged?.Staged is [_, ..] staged && dehydrationContext.TryAddValue(RemindersKey, staged.ToArray())) staged.Clear();
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        Carried.Rehydrate(rehydrationContext);
        Atomic?.LacksStates = Carried.HasStates;
        _seen = new(ReferenceEqualityComparer.Instance);
        if (rehydrationContext.TryGetValue(ExpiringKey, out ExpiringState[]? expiring)) SetExpiring(expiring!);
        _mayHaveState = !rehydrationContext.TryGetValue(LacksStateKey, out bool _);
        if (rehydrationContext.TryGetValue(RemindersKey, out StagedChange[]? moved)) _staged = new StagedChanges(grain, [.. moved!]);
    }

    private void SetExpiring(ExpiringState[] states)
    {
        _expiring = states;
        grain.ActivationServices.GetRequiredService<ExpiringActivations>().Set(grain, states);
    }

    private void ForgetRows()
    {
        foreach ((StateStore store, string name) in _large) store.ForgetWritten(new StateRecord(grain.GrainId, name));
    }

    private static async Task WriteOneAsync(IStorage state, JointCommit commit)
    {
        try
        {
            await state.WriteStateAsync();
        }
        catch (Exception failure)
        {
            // This write may never have reached the grain storage.
            commit.Fail(failure);
            throw;
        }
    }

    /// <summary>Orleans hands a migrated activation's data only to participants that exist before the grain does.</summary>
    public sealed class Provider(GrainClasses grains) : IConfigureGrainContextProvider
    {
        public bool TryGetConfigurator(GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator) =>
            // Stateless workers do not migrate, and their shared context has no lifecycle.
            (configurator = properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy) == "StatelessWorkerPlacement"
                ? null
                : new Configurator(grains.Find(grainType) is { } type
                    && AtomicClasses.IsAtomic(type))) is not null;
    }

    private sealed class Configurator(bool isAtomic) : IConfigureGrainContext
    {
        public void Configure(IGrainContext context)
        {
            ActivationWrites writes = Of(context);
            context.ObservableLifecycle.AddMigrationParticipant(writes);
            if (isAtomic) context.SetComponent<IAtomicGrain>(writes.Atomic = new AtomicGrain(context, writes));
        }
    }
}
