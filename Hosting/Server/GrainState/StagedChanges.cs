using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>
/// A reminder, its removal, changes of plain keys or of a collection, or a call, that wait for a write. The members
/// with an id move with a migrating grain.
/// </summary>
/// <param name="schedule">Null removes the reminder.</param>
[GenerateSerializer, Alias("Orleans.Raft.StagedReminder")]
internal sealed class StagedChange(string name, (DateTime StartAt, TimeSpan Period)? schedule)
{
    [Id(0)]
    public string Name { get; } = name;

    [Id(1)]
    public (DateTime StartAt, TimeSpan Period)? Schedule { get; } = schedule;

    /// <summary>The <see cref="CommitContent.Fingerprint"/> of its first failed commit; null if none failed.</summary>
    [Id(2)]
    public byte[]? FailedValues { get; set; }

    /// <summary>Whether a unique index has refused that write, so that the grain has had to undo or alter its change.</summary>
    [Id(3)]
    public bool IsRefused { get; set; }

    /// <summary>The states whose write the reminder belongs to; null for the next write of any.</summary>
    [field: NonSerialized]
    public object[]? Holders { get; set; }

    /// <summary>Ends with the last write that has taken the reminder.</summary>
    [field: NonSerialized]
    public Task? Write { get; set; }

    /// <summary>Null unless these are plain keys.</summary>
    [field: NonSerialized]
    public WritePlan? Keys { get; init; }

    /// <summary>Null unless this is a call.</summary>
    [field: NonSerialized]
    public OutgoingCall? Outgoing { get; init; }

    /// <summary>Null unless these are changes of a collection.</summary>
    [field: NonSerialized]
    public GrainCollection? Collection { get; init; }

    /// <inheritdoc cref="Collection"/>
    [field: NonSerialized]
    public EntryChanges? Entries { get; init; }

    /// <summary>Whether the keys are one increment, whose bounds held when it was staged.</summary>
    [field: NonSerialized]
    public bool IsTried { get; init; }

    public bool IsReminder => Keys is null && Outgoing is null && Collection is null;

    public string Description => this switch
    {
        { Keys: not null } => $"change of the key '{Name}'",
        { Outgoing: not null } => $"call of {Name}",
        { Collection: not null } => $"change of the collection '{Name}'",
        _ => $"reminder '{Name}'",
    };

    [field: NonSerialized]
    public bool IsStored { get; set; }

    public bool IsBeingWritten => Write is { IsCompleted: false };

    /// <summary>Identifies the grain call that staged it.</summary>
    [field: NonSerialized]
    public object? Call { get; set; }

    /// <summary>Whether both are about the same reminder. Keys and calls add up, so none replaces another.</summary>
    public bool Replaces(StagedChange other) => other == this || (IsReminder && other.IsReminder && Name == other.Name);

    /// <summary>The writes of one key of the default column family.</summary>
    public IEnumerable<WriteOperation> WritesOf(ReadOnlyMemory<byte> key) => (Keys?.Writes ?? [])
        .Select(one => one.Write).Where(write => write.Family == default && write.Key.Span.SequenceEqual(key.Span));

    /// <summary>
    /// Whether the commits of both must not overlap. All calls are numbered from one counter, and all changes of a
    /// collection replace one head.
    /// </summary>
    public bool Excludes(StagedChange other) => Replaces(other)
        || (Outgoing is not null && other.Outgoing is not null)
        || (Collection is not null && Collection == other.Collection);
}

/// <summary>What an activation has staged and not yet written. Used only within the grain's turns.</summary>
/// <remarks>
/// Invariant: each is stored only with the change of states that it belongs to; see <see cref="CommitContent"/>.
/// </remarks>
internal sealed partial class StagedChanges
{
    private const int MaxReminders = 100, MaxKeyWrites = 10_000, MaxCalls = 1000;

    private static readonly AsyncLocal<object?> s_call = new();

    private readonly IGrainContext _grain;
    private readonly ILogger _logger;

    /// <summary>Null until a commit has calls.</summary>
    private CallOutbox? _outbox;

    public StagedChanges(IGrainContext grain, List<StagedChange> staged)
    {
        (_grain, Staged, _logger) = (grain, staged, grain.ActivationServices.GetRequiredService<ILogger<StagedChanges>>());
        grain.Deactivated.ContinueWith(_ =>
        {
            foreach (StagedChange left in Staged.Where(one => !one.IsRefused)) LogLeft(_logger, grain.GrainId, left.Description);
        }, grain.ActivationServices.GetRequiredService<ProviderRuntime>().Scheduler).Ignore();
    }

    public List<StagedChange> Staged { get; }

    public bool HasWaiting => Staged.Exists(one => !one.IsBeingWritten);

    /// <summary>Replaces what was staged under this name.</summary>
    public void Add(string name, (DateTime StartAt, TimeSpan Period)? schedule)
    {
        // A write that is under way still needs its own. One that has not begun takes the new one, as it takes the newest state.
        var added = new StagedChange(name, schedule) { Call = s_call.Value ??= new() };
        added.Holders = Staged.Find(one => added.Replaces(one) && one.Write is null)?.Holders;
        Staged.RemoveAll(one => added.Replaces(one) && !one.IsBeingWritten);
        if (Staged.Count(one => one.IsReminder) >= MaxReminders)
            throw new ArgumentException($"A grain may stage {MaxReminders} reminders. Nothing was staged. Write the state first.", nameof(name));
        Staged.Add(added);
    }

    /// <inheritdoc cref="StagedChange.WritesOf"/>
    public IEnumerable<WriteOperation> ListWrites(ReadOnlyMemory<byte> key) =>
        Staged.Where(one => !one.IsBeingWritten).SelectMany(one => one.WritesOf(key));

    public void Add(StoreTransaction keys, bool isTried = false)
    {
        ReadOnlyMemory<byte>[] all = [.. keys.Writes.Select(write => write.Key), .. keys.Conditions.Select(condition => condition.Key)];
        RequireNoFailedWrite();
        if (keys.Writes.Any(write => ReservedKeys.Contains(write.Key.Span))) throw ReservedKeys.Refusal();
        if (Staged.Sum(one => one.Keys?.Count ?? 0) + all.Length > MaxKeyWrites)
            throw new ArgumentException($"A grain may stage {MaxKeyWrites} writes and conditions. Nothing was staged.", nameof(keys));
        if (all is not [var first, ..]) return;
        Staged.Add(new(Encoding.UTF8.GetString(first.Span), schedule: null)
        {
            Call = s_call.Value ??= new(),
            Keys = WritePlan.Of(keys),
            IsTried = isTried,
        });
    }

    public void Add(OutgoingCall call)
    {
        RequireNoFailedWrite();
        if (Staged.Count >= MaxCalls && Staged.Count(one => one.Outgoing is not null) >= MaxCalls)
        {
            throw new ArgumentException(
                $"A grain may stage {MaxCalls} calls for one commit. Nothing was staged.", nameof(call));
        }
        Staged.Add(new(call.Call.Body.Method, schedule: null) { Call = s_call.Value ??= new(), Outgoing = call });
    }

    /// <summary>The unsaved changes of a collection, also those that are being written. The oldest come first.
    /// </summary>
    public List<StagedChange> ListOf(GrainCollection collection) => Staged.FindAll(one => one.Collection == collection);

    /// <summary>The changes that a collection's next change joins. They belong to no write yet.</summary>
    public EntryChanges OpenEntries(GrainCollection collection)
    {
        RequireNoFailedWrite();
        object call = s_call.Value ??= new();
        if (Staged.FindLast(one => one.Collection == collection) is not { Write: null, Holders: null } open)
        {
            open = new(collection.Name, schedule: null) { Call = call, Collection = collection, Entries = new() };
            Staged.Add(open);
        }
        // The refusal of one call's write must not drop what another call has changed.
        if (open.Call != call) open.Call = new object();
        return open.Entries!;
    }

    /// <summary>Keeps the reminders for the write of these states, so that no call for another state takes or drops them.</summary>
    public void Bind(object[] holders)
    {
        foreach (StagedChange one in Staged) one.Holders ??= holders;
    }

    /// <summary>Drops the reminders of a state that was read or cleared, because their changes are dropped too.</summary>
    public void Discard(object holder) => Staged.RemoveAll(one => !one.IsBeingWritten && one.Holders?.Contains(holder) != false);

    /// <summary>What a write that begins takes along; null if that is nothing. The caller must report the outcome.</summary>
    /// <param name="holders">Null for a commit without states.</param>
    public Taken? Take(object[]? holders)
    {
        List<StagedChange> taken =
            Staged.FindAll(one => !one.IsBeingWritten && (holders is null || one.Holders?.Intersect(holders).Any() != false));
        if (taken.Count == 0) return null;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task[] earlier =
            [.. Staged.Where(one => one.IsBeingWritten && taken.Exists(one.Excludes)).Select(one => one.Write!)];
        foreach (StagedChange one in taken) (one.Write, one.Holders) = (ended.Task, one.Holders ?? holders);
        return new Taken(this, taken, earlier, ended);
    }

    private void RequireNoFailedWrite()
    {
        if (Staged.Find(one => one is { IsReminder: false, FailedValues: not null }) is not { } failed) return;
        throw new InconsistentStateException($"A write of {_grain.GrainId} with the staged {failed.Description} has "
            + "failed. Nothing was staged, because both changes would be stored. Repeat that write, or call "
            + (failed.Collection is null ? "ReadStateAsync." : "ReadStateAsync or ReloadAsync."));
    }

    /// <param name="state">A state of the grain; null only in the commit of an atomic call.</param>
    private async ValueTask<PlannedCalls> PlanCallsAsync(OutgoingCall[] calls, StateAddress? state)
    {
        AtomicGrain? atomic = ActivationWrites.Of(_grain).Atomic;
        SiloCalls silo = _grain.ActivationServices.GetRequiredService<SiloCalls>();
        await silo.PrepareAsync(calls);
        _outbox ??= new CallOutbox(silo.Courier, await silo.FindPlaceAsync(atomic?.FirstAddress ?? state!));
        return await _outbox.PlanAsync(calls.Select(one => one.Call), mayPileUp: atomic is { IsDelivery: true });
    }

    [LoggerMessage(510, LogLevel.Warning, "{Grain} has ended with the staged {Change}, which no write has stored.")]
    private static partial void LogLeft(ILogger logger, GrainId grain, string change);

    [LoggerMessage(511, LogLevel.Information, "{Grain} has dropped the staged {Change}, because a unique index refused its write.")]
    private static partial void LogDropped(ILogger logger, GrainId grain, string change);

    /// <summary>What one write takes along.</summary>
    /// <param name="earlier">The writes of other states that change the same reminders, and must not be overtaken.</param>
    internal sealed class Taken(StagedChanges all, List<StagedChange> changes, Task[] earlier, TaskCompletionSource ended)
    {
        /// <summary>Null unless the commit's plan has calls.</summary>
        private PlannedCalls? _calls;

        /// <summary>Null until the rest is planned, and if the commit changes no collection.</summary>
        public TakenEntries? Entries { get; private set; }

        /// <summary>Plans all but the <see cref="Entries"/>, which may have to be planned twice.</summary>
        /// <param name="state">A state of the grain; null only in the commit of an atomic call.</param>
        /// <exception cref="InconsistentStateException">The change of a reminder may have been undone.</exception>
        public async Task<WritePlan> PlanAsync(CommitContent commit, StateAddress? state)
        {
            RequireSameChange(commit);
            await Together.AllAsync(earlier);
            if (changes.FindAll(one => one.Collection is not null) is [_, ..] entries) Entries = new(all, entries);
            WritePlan plan = changes.FindAll(one => one.IsReminder) is [_, ..] reminders
                ? all._grain.ActivationServices.GetRequiredService<ReminderNotices>().Plan(all._grain.GrainId, reminders)
                : new WritePlan();
            foreach (StagedChange one in changes) plan.Add(one.Keys);
            if (!changes.Exists(one => one.Outgoing is not null)) return plan;
            _calls = await all.PlanCallsAsync([.. changes.Select(one => one.Outgoing).OfType<OutgoingCall>()], state);
            return plan.Add(_calls.Plan);
        }

        /// <summary>Whether the grain has tried each of the commit's bounds on a key before it staged them.</summary>
        public bool HasTried(ReadOnlyMemory<byte> key) =>
            changes.FindAll(one => one.WritesOf(key).Any(write => write.Bounds is not null)) is [_, ..] bounded
            && bounded.TrueForAll(one => one.IsTried);

        public void NoteCommitted()
        {
            all.Staged.RemoveAll(changes.Contains);
            foreach (StagedChange one in changes) one.IsStored = true;
            if (_calls is not null) all._outbox!.NoteCommitted(_calls);
            Entries?.NoteCommitted();
            ended.SetResult();
        }

        public void NoteFailed(CommitContent commit, Exception failure)
        {
            bool isRefused = failure is UniqueIndexException or StagedConditionException;
            if (_calls is not null && !isRefused) all._outbox!.NoteInDoubt();
            bool mayBeOutdated = GrainAttempt.MayPassLater(failure) || failure is OperationCanceledException;
            foreach (StagedChange one in changes)
            {
                if (mayBeOutdated) one.Collection?.NoteInDoubt();
                one.FailedValues ??= commit.Fingerprint(isRefused: failure is UniqueIndexException);
                // Another call does not see this failure, so its change may well stay.
                one.IsRefused |= failure is UniqueIndexException && one.Call == s_call.Value;
                if (all.Staged.FindLast(one.Replaces) != one) all.Staged.Remove(one);
            }
            ended.SetResult();
        }

        private void RequireSameChange(CommitContent commit)
        {
            foreach (StagedChange one in changes.FindAll(
                one => one.FailedValues is { } failed && !commit.Repeats(failed)))
            {
                // A call that only takes another unique value and writes again still means its reminder, so it must say what it wants.
                if (!one.IsRefused || (one.Call is not null && one.Call == s_call.Value))
                {
                    throw new InconsistentStateException($"The states of {all._grain.GrainId} have changed since a write with the staged "
                        + $"{one.Description} failed, so its change may have been undone. Nothing was written. After a failed write, "
                        + $"repeat it, {(one.IsReminder ? "stage the reminder again, " : "")}or call ReadStateAsync.");
                }
                LogDropped(all._logger, all._grain.GrainId, one.Description);
                changes.Remove(one);
                all.Staged.Remove(one);
            }
        }
    }
}
