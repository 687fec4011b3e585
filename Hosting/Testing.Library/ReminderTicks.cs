using Microsoft.Extensions.DependencyInjection;
using Orleans.Raft.Extensions;
using Orleans.Raft.Server;

namespace Orleans.Raft.TestingHost;

/// <summary>
/// Delivers the ticks of reminders that fall into skipped time. Orleans would drop them as missed, and it could not say
/// when a grain has handled one.
/// </summary>
internal sealed class ReminderTicks(IServiceProvider silo)
{
    /// <summary>A reminder that ticks each minute must not make the skipping of a year take hours.</summary>
    private const int MaxTicksEach = 100;

    /// <summary>Null if the silo's reminders are not in the store.</summary>
    private readonly RaftReminderTable? _table = silo.GetService<IReminderTable>() as RaftReminderTable;

    private readonly Dictionary<(GrainId, string), int> _delivered = [];

    /// <summary>Tells Orleans of the staged reminders now, so that none is later taken for overdue.</summary>
    public async Task TellStagedAsync(CancellationToken token)
    {
        if (_table is null || silo.GetService<ReminderNotices>() is not { } notices) return;
        ReminderNoticeJob job = silo.GetServices<Job>().OfType<ReminderNoticeJob>().Single();
        while (await silo.GetStore().CountAsync(notices.Keys.All, default, token) > 0)
        {
            await job.RunAsync(token);
            await Task.Delay(1, token);
        }
    }

    /// <returns>Null if no reminder will get a further tick.</returns>
    public async Task<DateTimeOffset?> FindNextAsync(DateTimeOffset after, CancellationToken token) =>
        (await ListAsync(token)).Where(MayTick).Min(reminder => (DateTimeOffset?)FirstTick(reminder, after));

    public async Task DeliverAsync(DateTimeOffset after, DateTimeOffset now, CancellationToken token)
    {
        ReminderEntry[] due = [.. (await ListAsync(token))
            .Where(reminder => FirstTick(reminder, after) <= now).OrderBy(reminder => FirstTick(reminder, after))];
        // Orleans may be waiting for the same ticks in real time.
        await Together.AllAsync(due.Select(reminder => RescheduleAsync(reminder, token)));
        foreach (ReminderEntry reminder in due.Where(MayTick))
        {
            (GrainId grain, string name) = (reminder.GrainId, reminder.ReminderName);
            // An earlier tick may have removed or replaced it.
            if ((await _table!.ReadRow(grain, name, token))?.ETag != reminder.ETag) continue;
            _delivered[(grain, name)] = _delivered.GetValueOrDefault((grain, name)) + 1;
            var status = new TickStatus(reminder.StartAt, reminder.Period, now.UtcDateTime);
            await silo.GetRequiredService<IGrainFactory>().GetGrain<IRemindable>(grain)
                .ReceiveReminder(name, status, token);
        }
    }

    /// <summary>Makes Orleans compute the next tick of each reminder from the new time.</summary>
    public async Task RescheduleAllAsync(CancellationToken token) =>
        await Together.AllAsync((await ListAsync(token)).Select(reminder => RescheduleAsync(reminder, token)));

    private static DateTimeOffset FirstTick(ReminderEntry reminder, DateTimeOffset after)
    {
        var start = new DateTimeOffset(reminder.StartAt.Ticks, TimeSpan.Zero);
        if (start > after) return start;
        TimeSpan rest = reminder.Period - TimeSpan.FromTicks((after - start).Ticks % reminder.Period.Ticks);
        return rest < DateTimeOffset.MaxValue - after ? after + rest : DateTimeOffset.MaxValue;
    }

    private bool MayTick(ReminderEntry reminder) =>
        _delivered.GetValueOrDefault((reminder.GrainId, reminder.ReminderName)) < MaxTicksEach;

    private async Task<IList<ReminderEntry>> ListAsync(CancellationToken token) =>
        _table is null ? [] : (await _table.ReadRows(0, 0, token)).Reminders;

    /// <remarks>The table answers a notice with the stored row. This one has no ETag, so no tick counts as late.
    /// </remarks>
    private async Task RescheduleAsync(ReminderEntry reminder, CancellationToken token)
    {
        RequestContext.Set(RaftReminderTable.NoticeKey, "");
        await ActivatorUtilities.GetServiceOrCreateInstance<ReminderNoticeJob.Owners>(silo).Of(reminder.GrainId)
            .RegisterOrUpdateReminder(reminder.GrainId, reminder.ReminderName, TimeSpan.Zero, reminder.Period, token);
    }
}
