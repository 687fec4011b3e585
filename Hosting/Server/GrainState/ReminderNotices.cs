using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Reminders;

namespace Orleans.Raft.Server;

/// <summary>
/// Plans the rows of staged reminders. Orleans reads the table only every few minutes, so each change comes with a notice, which stays
/// until <see cref="ReminderNoticeJob"/> has told the reminder's silo.
/// </summary>
internal sealed class ReminderNotices(IOptions<ClusterOptions> cluster, IOptions<ReminderOptions> options,
    Late<IReminderTable> table, Named<TimeProvider> clocks, SiloStates states)
{
    private readonly GrainKeys _reminders = new("reminders", cluster.Value.ServiceId);

    public GrainKeys Keys { get; } = new("reminder-notices", cluster.Value.ServiceId);

    private TimeProvider Time => clocks.Find(ReminderTimeProviderNames.Reminders) ?? states.Runtime.Time;

    /// <summary>Checks a reminder as Orleans does, and returns when it starts.</summary>
    /// <param name="times">Null for a removal.</param>
    /// <exception cref="InvalidOperationException">The silo's reminders are not in the store.</exception>
    public (DateTime StartAt, TimeSpan Period)? Check(string name, (TimeSpan DueTime, TimeSpan Period)? times)
    {
        RequireOwnTable();
        if (times is not var (dueTime, period)) return null;
        DateTime now = Time.GetUtcNow().UtcDateTime;
        ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(dueTime, DateTime.MaxValue - now);
        TimeSpan shortest = options.Value.MinimumReminderPeriod;
        return period >= shortest && period > TimeSpan.Zero
            ? (now + dueTime, period)
            : throw new ArgumentException($"The reminder '{name}' has the period {period}; MinimumReminderPeriod is {shortest}. Nothing was staged.");
    }

    public WritePlan Plan(GrainId grain, IEnumerable<StagedChange> reminders)
    {
        RequireOwnTable();
        var plan = new WritePlan();
        foreach (StagedChange staged in reminders)
        {
            var entry = new ReminderEntry { GrainId = grain, ReminderName = staged.Name };
            (entry.StartAt, entry.Period) = staged.Schedule ?? default;
            byte[] key = _reminders.Of(grain, staged.Name);
            byte[] row = GrainRows.Encode(entry, staged.Schedule is null ? "" : states.Runtime.NewId().ToString("N"));
            if (staged.Schedule is null) plan.Delete(key, Reason.Reminder);
            else plan.Put(key, row, Reason.Reminder);
            plan.Put(Keys.Of(grain, staged.Name), row, Reason.Reminder);
        }
        return plan;
    }

    private void RequireOwnTable()
    {
        if (table.OrNull is not RaftReminderTable)
        {
            throw new InvalidOperationException("This silo's reminders are in another provider, or are being migrated, so they cannot "
                + "join a state's commit. Nothing was changed. Use RegisterOrUpdateReminder.");
        }
    }
}
