using System.Diagnostics.CodeAnalysis;
using Orleans.Core;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>
/// What one activation writes together: the states of a <c>WriteStatesAsync</c>, and its staged reminders. These move with a migrating
/// activation, as its unsaved changes do. Used only within the grain's turns.
/// </summary>
internal sealed class ActivationWrites(IGrainContext grain) : IGrainMigrationParticipant
{
    private const string MigrationKey = "orleans.raft.reminders";

    private StagedReminders? _reminders;
    private JointCommit? _collecting;
    private Task _lastCommit = Task.CompletedTask;

    /// <summary>Whether the activation may have a state in the store, whose write would take the reminders.</summary>
    private bool _mayHaveState;

    /// <exception cref="InvalidOperationException">No write would ever store them.</exception>
    public StagedReminders Reminders => _reminders ??= _mayHaveState
        ? new StagedReminders(grain, [])
        : throw new InvalidOperationException($"{grain.GrainId} has no state that was read from a grain storage of Orleans.Raft, so no "
            + "write can store a reminder. Nothing was staged. RegisterOrUpdateReminder needs no state.");

    public static ActivationWrites Of(IGrainContext grain)
    {
        if (grain.GetComponent<ActivationWrites>() is not { } writes) grain.SetComponent(writes = new(grain));
        return writes;
    }

    /// <summary>The commit that a change of a state belongs to; null if the state is all that changes.</summary>
    public JointCommit? CommitFor(object holder, bool clears) =>
        !clears && _collecting?.Awaits(holder) == true ? _collecting
        : _reminders is { HasWaiting: true } ? new JointCommit([holder], _reminders)
        : null;

    public void NoteRead(object holder)
    {
        _mayHaveState = true;
        _reminders?.Discard(holder);
    }

    /// <param name="states">Each with the object that Orleans passes to the grain storage for it.</param>
    public Task WriteAsync((IStorage State, object Holder)[] states) => _lastCommit = WriteAfterAsync(_lastCommit, states);

    public void OnDehydrate(IDehydrationContext dehydrationContext)
    {
        if (_reminders?.Staged is [_, ..] staged && dehydrationContext.TryAddValue(MigrationKey, staged.ToArray())) staged.Clear();
    }

    public void OnRehydrate(IRehydrationContext rehydrationContext)
    {
        _mayHaveState = true;
        if (rehydrationContext.TryGetValue(MigrationKey, out StagedReminder[]? moved)) _reminders = new StagedReminders(grain, [.. moved!]);
    }

    /// <summary>Two commits that collect at once could each hold a state that the other waits for.</summary>
    private async Task WriteAfterAsync(Task earlier, (IStorage State, object Holder)[] states)
    {
        await Task.WhenAny(earlier);
        JointCommit commit = _collecting = new JointCommit(Array.ConvertAll(states, state => state.Holder), _reminders);
        try
        {
            await Together.AllAsync(states.Select(state => WriteOneAsync(state.State)));
        }
        finally
        {
            _collecting = null;
        }

        async Task WriteOneAsync(IStorage state)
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
    }

    /// <summary>Orleans hands a migrated activation's data only to participants that exist before the grain does.</summary>
    public sealed class Provider : IConfigureGrainContextProvider, IConfigureGrainContext
    {
        public bool TryGetConfigurator(GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator) =>
            // Stateless workers do not migrate, and their shared context has no lifecycle.
            (configurator = properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy) == "StatelessWorkerPlacement"
                ? null
                : this) is not null;

        public void Configure(IGrainContext context) => context.ObservableLifecycle.AddMigrationParticipant(Of(context));
    }
}
