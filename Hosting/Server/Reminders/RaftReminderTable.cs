using System.Collections.Concurrent;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Keeps each reminder in a row. The row holds its own ETag, because scans do not return versions.</summary>
internal sealed class RaftReminderTable(Lazy<IKeyValueStore> store, GrainKeys keys, ProviderRuntime runtime,
    JobGate? gate = null, Func<CancellationToken, Task>? beforeWrite = null) : IReminderTable
{
    /// <summary>
    /// Marks a registration that only tells Orleans of a staged reminder. Its value is that reminder's ETag.
    /// </summary>
    public const string NoticeKey = "orleans.raft.reminder-notice";

    /// <summary>
    /// Orleans stops a reminder whose next tick is so far away, and forgets it when it next reads the table.
    /// </summary>
    private static readonly TimeSpan Never = TimeSpan.FromDays(30);

    private static readonly TimeSpan LateStartLife = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The new starts of the reminders whose first tick was overdue when Orleans heard of them, by their ETags. Reads
    /// of the table show these starts for a while. If Orleans saw the stored start, it would skip the first tick.
    /// </summary>
    private readonly ConcurrentDictionary<string, LateStart> _lateStarts = [];

    public static bool IsNotice => RequestContext.Get(NoticeKey) is string;

    private IKeyValueStore Store => store.Value;

    /// <summary>There is nothing to set up, but Orleans' default method would ignore the token.</summary>
    public Task StartAsync(CancellationToken cancellationToken = default) =>
        cancellationToken.IsCancellationRequested ? Task.FromCanceled(cancellationToken) : Task.CompletedTask;

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        ScanAsync([KeyRange.Prefix(keys.Of(grainId))], cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    /// <summary>Reads the hashes after <paramref name="begin"/>, up to and including <paramref name="end"/>. The range
    /// may wrap around; equal bounds mean the whole ring.</summary>
    public async Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken)
    {
        // Orleans makes this call in the background. After a failure it would wait minutes for the next one.
        if (gate is not null) await gate(cancellationToken);
        uint first = unchecked(begin + 1);
        KeyRange[] ranges = first <= end
            ? [keys.Between(first, end)]
            : [keys.Between(first, uint.MaxValue), keys.Between(0, end)];
        ReminderTableData table = await ScanAsync(ranges, cancellationToken);
        ShowLateStarts(table);
        return table;
    }

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        byte[] key = keys.Of(grainId, reminderName);
        ReadOnlyMemory<byte>? found = await Store.GetAsync(key, default, cancellationToken);
        return found is { } row ? GrainRows.DecodeReminder(key, row) : null;
    }

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public async Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken)
    {
        if (IsNotice) return await AnswerNoticeAsync(entry, cancellationToken);
        if (beforeWrite is not null) await beforeWrite(cancellationToken);
        string etag = runtime.NewId().ToString("N");
        await Store.PutAsync(keys.Of(entry.GrainId, entry.ReminderName), GrainRows.Encode(entry, etag),
            cancellationToken: cancellationToken);
        return etag;
    }

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public async Task<bool> RemoveRow(
        GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken)
    {
        byte[] key = keys.Of(grainId, reminderName);
        if (await Store.ReadAsync(key, default, cancellationToken) is not { } row) return false;
        ReminderEntry stored = GrainRows.DecodeReminder(key, row.Value);
        if (stored.ETag != eTag) return false;

        var deletion = await Store.DeleteAsync(key, ifVersion: row.Version, cancellationToken);
        return deletion.Applied;
    }

    public Task TestOnlyClearTable() =>
        Together.ForEachAsync(Store.ScanAsync(keys.All), atOnce: 64, row => Store.DeleteAsync(row.Key), default);

    /// <summary>Makes the entry, which Orleans then schedules, equal to the table's row.</summary>
    private async Task<string> AnswerNoticeAsync(ReminderEntry entry, CancellationToken token)
    {
        long began = runtime.Time.GetTimestamp();
        ReminderEntry? stored = await ReadRow(entry.GrainId, entry.ReminderName, token);
        // The notice asks for a start in a moment. The read has used up a part of that moment.
        DateTime soon = entry.StartAt + runtime.Time.GetElapsedTime(began);
        if (stored is null)
        {
            // The reminder has been removed. Orleans has no call to stop it, so it gets a start that never comes.
            entry.StartAt = soon + Never;
            entry.Period = Never;
            return "";
        }

        entry.StartAt = stored.StartAt;
        entry.Period = stored.Period;
        bool isOfThisNotice = stored.ETag == (string?)RequestContext.Get(NoticeKey);
        bool isOverdue = stored.StartAt < soon;
        if (isOfThisNotice && isOverdue)
        {
            entry.StartAt = soon;
            _lateStarts[stored.ETag!] = new LateStart(soon, began);
        }
        return stored.ETag ?? "";
    }

    private void ShowLateStarts(ReminderTableData table)
    {
        foreach (KeyValuePair<string, LateStart> late in _lateStarts)
        {
            bool isOutdated = runtime.Time.GetElapsedTime(late.Value.Timestamp) > LateStartLife;
            if (isOutdated) _lateStarts.TryRemove(late);
        }
        foreach (ReminderEntry reminder in table.Reminders)
        {
            if (_lateStarts.TryGetValue(reminder.ETag!, out LateStart late)) reminder.StartAt = late.StartAt;
        }
    }

    private async Task<ReminderTableData> ScanAsync(KeyRange[] ranges, CancellationToken token)
    {
        var reminders = new List<ReminderEntry>();
        foreach (KeyRange range in ranges)
        {
            await foreach (KeyValueEntry row in Store.ScanAsync(range, default, token))
                reminders.Add(GrainRows.DecodeReminder(row.Key, row.Value));
        }
        return new ReminderTableData(reminders);
    }

    /// <param name="Timestamp">When the start was chosen.</param>
    private readonly record struct LateStart(DateTime StartAt, long Timestamp);
}
