using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Extensions;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Storage;

namespace Orleans.Raft.Server;

/// <summary>A reminder, or its removal, that waits for a write. The members with an id move with a migrating grain.</summary>
/// <param name="schedule">Null removes the reminder.</param>
[GenerateSerializer, Alias("Orleans.Raft.StagedReminder")]
internal sealed class StagedReminder(string name, (DateTime StartAt, TimeSpan Period)? schedule)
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

    public bool IsBeingWritten => Write is { IsCompleted: false };

    /// <summary>Identifies the grain call that staged the reminder.</summary>
    [field: NonSerialized]
    public object? Call { get; init; }
}

/// <summary>The reminders that an activation has staged and not yet written. Used only within the grain's turns.</summary>
/// <remarks>
/// Invariant: a reminder is stored only with the change that it belongs to; see <see cref="CommitContent"/>.
/// </remarks>
internal sealed partial class StagedReminders
{
    private const int MostReminders = 100;

    private static readonly AsyncLocal<object?> s_call = new();

    private readonly IGrainContext _grain;
    private readonly ILogger _logger;

    public StagedReminders(IGrainContext grain, List<StagedReminder> staged)
    {
        (_grain, Staged, _logger) = (grain, staged, grain.ActivationServices.GetRequiredService<ILogger<StagedReminders>>());
        grain.Deactivated.ContinueWith(_ =>
        {
            foreach (StagedReminder left in Staged.Where(one => !one.IsRefused)) LogLeft(_logger, grain.GrainId, left.Name);
        }, grain.ActivationServices.GetRequiredService<ProviderRuntime>().Scheduler).Ignore();
    }

    public List<StagedReminder> Staged { get; }

    public bool HasWaiting => Staged.Exists(one => !one.IsBeingWritten);

    /// <summary>Replaces what was staged under this name.</summary>
    public void Add(string name, (DateTime StartAt, TimeSpan Period)? schedule)
    {
        // A write that is under way still needs its own. One that has not begun takes the new one, as it takes the newest state.
        object[]? holders = Staged.Find(one => one.Name == name && one.Write is null)?.Holders;
        Staged.RemoveAll(one => one.Name == name && !one.IsBeingWritten);
        if (Staged.Count >= MostReminders)
            throw new ArgumentException($"A grain may stage {MostReminders} reminders. Nothing was staged. Write the state first.", nameof(name));
        Staged.Add(new(name, schedule) { Call = s_call.Value ??= new(), Holders = holders });
    }

    /// <summary>Keeps the reminders for the write of these states, so that no call for another state takes or drops them.</summary>
    public void Bind(object[] holders)
    {
        foreach (StagedReminder one in Staged) one.Holders ??= holders;
    }

    /// <summary>Drops the reminders of a state that was read or cleared, because their changes are dropped too.</summary>
    public void Discard(object holder) => Staged.RemoveAll(one => !one.IsBeingWritten && one.Holders?.Contains(holder) != false);

    /// <summary>The reminders of a write that begins; null if there are none. The caller must report the outcome.</summary>
    public Taken? Take(object[] holders)
    {
        List<StagedReminder> taken = Staged.FindAll(one => !one.IsBeingWritten && one.Holders?.Intersect(holders).Any() != false);
        if (taken.Count == 0) return null;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task[] earlier = [.. Staged.Where(one => one.IsBeingWritten && taken.Exists(other => other.Name == one.Name)).Select(one => one.Write!)];
        foreach (StagedReminder one in taken) (one.Write, one.Holders) = (ended.Task, one.Holders ?? holders);
        return new Taken(this, taken, earlier, ended);
    }

    [LoggerMessage(510, LogLevel.Warning, "{Grain} has ended with the staged reminder '{Name}', which no write has stored.")]
    private static partial void LogLeft(ILogger logger, GrainId grain, string name);

    [LoggerMessage(511, LogLevel.Information, "{Grain} has dropped the staged reminder '{Name}', because a unique index refused its change.")]
    private static partial void LogDropped(ILogger logger, GrainId grain, string name);

    /// <summary>The reminders of one write.</summary>
    /// <param name="earlier">The writes of other states that change the same reminders, and must not be overtaken.</param>
    internal sealed class Taken(StagedReminders all, List<StagedReminder> reminders, Task[] earlier, TaskCompletionSource ended)
    {
        /// <returns>The first write, which now stores the reminders too.</returns>
        /// <exception cref="InconsistentStateException">The change of a reminder may have been undone.</exception>
        public async Task<StateWrite> AddToAsync(StateWrite first, CommitContent commit)
        {
            RequireSameChange(commit);
            await Together.AllAsync(earlier);
            WritePlan plan = all._grain.ActivationServices.GetRequiredService<ReminderNotices>()
                .Plan(all._grain.GrainId, reminders);
            return first with { Change = first.Change with { Also = plan.Add(first.Change.Also), NeedsProof = true } };
        }

        public void NoteCommitted()
        {
            all.Staged.RemoveAll(reminders.Contains);
            ended.SetResult();
        }

        public void NoteFailed(CommitContent commit, Exception failure)
        {
            foreach (StagedReminder one in reminders)
            {
                one.FailedValues ??= commit.Fingerprint(isRefused: failure is UniqueIndexException);
                // Another call does not see this failure, so its change may well stay.
                one.IsRefused |= failure is UniqueIndexException && one.Call == s_call.Value;
                if (all.Staged.FindLast(other => other.Name == one.Name) != one) all.Staged.Remove(one);
            }
            ended.SetResult();
        }

        private void RequireSameChange(CommitContent commit)
        {
            foreach (StagedReminder one in reminders.FindAll(
                one => one.FailedValues is { } failed && !commit.Repeats(failed)))
            {
                // A call that only takes another unique value and writes again still means its reminder, so it must say what it wants.
                if (!one.IsRefused || (one.Call is not null && one.Call == s_call.Value))
                {
                    throw new InconsistentStateException($"The states of {all._grain.GrainId} have changed since a write with the staged "
                        + $"reminder '{one.Name}' failed, so its change may have been undone. Nothing was written. After a failed write, "
                        + "repeat it, stage the reminder again, or call ReadStateAsync.");
                }
                LogDropped(all._logger, all._grain.GrainId, one.Name);
                reminders.Remove(one);
                all.Staged.Remove(one);
            }
        }
    }
}
