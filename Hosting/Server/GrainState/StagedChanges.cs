using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;
using Orleans.Storage;

namespace Orleans.Raft.Server;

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
        string drop = failed.Holders is [ActivationWrites] ? "ReloadAsync" : "ReadStateAsync";
        throw new InconsistentStateException($"A write of {_grain.GrainId} with the staged {failed.Description} has "
            + $"failed. Nothing was staged, because both changes would be stored. Repeat that write, or call {drop}.");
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
            if (changes.FindAll(one => one.Collection is not null) is [_, ..] entries)
                Entries = new(all, entries, isAlone: entries.Count == changes.Count);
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

        /// <summary>Keys and calls add up, so no later commit may take them.</summary>
        public void ForbidRepeat()
        {
            foreach (StagedChange one in changes) one.MayBeStored |= one.Keys is not null || one.Outgoing is not null;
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
            if (changes.Find(one => one.MayBeStored) is { } doubtful)
            {
                throw new InconsistentStateException($"An earlier write of {all._grain.GrainId} may have stored the "
                    + $"{doubtful.Description}, which could take effect twice. Nothing was written. Call ReloadAsync.");
            }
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
