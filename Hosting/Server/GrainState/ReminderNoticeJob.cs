using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Runtime.Services;

namespace Orleans.Raft.Server;

/// <summary>Tells Orleans' reminder services of the reminders that were committed with a state. Telling one twice does no harm.</summary>
/// <remarks>
/// Orleans has no call for that. So the job registers the reminder with <see cref="RaftReminderTable.NoticeKey"/>, and the table answers
/// with what it has instead of writing.
/// </remarks>
internal sealed class ReminderNoticeJob(ReminderNotices notices, Late<IKeyValueStore> store,
    Late<IReminderTable> table, Late<ReminderNoticeJob.Owners> owners, IOptions<ClusterOptions> cluster)
    : Job("reminders", TimeSpan.FromMilliseconds(500))
{
    /// <summary>Orleans skips a tick whose time has passed when it hears of the reminder, so a late first tick gets this time instead.</summary>
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(500);

    private IKeyValueStore Store => store.Value.ForProviders();

    public override bool IsNeeded => table.OrNull is RaftReminderTable;

    public override async Task RunAsync(CancellationToken token)
    {
        // A stale read wakes no idle group.
        if (!await Store.ScanAsync(notices.Keys.All, new(Consistency: Consistency.Stale, Limit: 1) { KeysOnly = true }, token).AnyAsync(token))
            return;
        await new JobTurns(Store, "orleans-raft:reminders").TryAloneAsync(cluster.Value.ServiceId, async holding =>
        {
            // One silo that does not answer must not hold up the reminders of the others.
            var rows = Store.ScanAsync(notices.Keys.All, new ScanOptions { WithVersions = true }, holding);
            Walk walk = await Walk.OverAsync(rows, notice => TellAsync(notice, holding), holding);
            if (walk.Failure is { } failure)
                throw new UnavailableException($"A silo has not taken a staged reminder. {failure.Message}");
        }, token);
    }

    private async Task<bool> TellAsync(KeyValueEntry notice, CancellationToken token)
    {
        ReminderEntry reminder = GrainRows.DecodeReminder(notice.Key, notice.Value);
        RequestContext.Set(RaftReminderTable.NoticeKey, reminder.ETag!);
        await owners.Value.Of(reminder.GrainId)
            .RegisterOrUpdateReminder(reminder.GrainId, reminder.ReminderName, Soon, TimeSpan.FromDays(1), token);
        RequestContext.Remove(RaftReminderTable.NoticeKey);
        await Store.Transaction().RequireVersion(notice.Key, notice.Version).Delete(notice.Key).UseReserve().CommitAsync(token);
        return true;
    }

    internal sealed class Owners(IServiceProvider services) : GrainServiceClient<IReminderService>(services)
    {
        public IReminderService Of(GrainId grain) => GetGrainService(grain);
    }
}
