using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Server;

namespace Orleans.Raft.Migration;

/// <summary>Serves reminders from the store or from another table, as the stage of the move demands.</summary>
/// <remarks>
/// A reminder is imported before its first use, with its ETag. A marker row then keeps it from being imported again,
/// so a removed reminder stays removed.
/// </remarks>
internal sealed class MovingReminderTable(MoveStages stages, IReminderTable other, IOptions<ClusterOptions> cluster,
    ProviderRuntime runtime, Late<BuildRecord> build, Late<ISiloVerdict> verdict)
    : IReminderTable
{
    /// <summary>The ring of hashes is copied in so many parts, which bounds the memory.</summary>
    private const int Parts = 256;

    private readonly GrainKeys _keys = new("reminders", cluster.Value.ServiceId);
    private readonly GrainKeys _markers = new("moves", cluster.Value.ServiceId, "Default", "reminders");

    private RaftReminderTable Own => field ??= new(new(() => stages.Store), _keys, runtime,
        beforeWrite: build.Value.RequireStoredAsync);

    public Task StartAsync(CancellationToken cancellationToken = default) => other.StartAsync(cancellationToken);

    public Task StopAsync(CancellationToken cancellationToken = default) => other.StopAsync(cancellationToken);

    public Task<ReminderTableData> ReadRows(GrainId grainId) => ReadRows(grainId, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(GrainId grainId, CancellationToken cancellationToken) =>
        ReadAsync(table => table.ReadRows(grainId, cancellationToken), cancellationToken);

    public Task<ReminderTableData> ReadRows(uint begin, uint end) => ReadRows(begin, end, CancellationToken.None);

    public Task<ReminderTableData> ReadRows(uint begin, uint end, CancellationToken cancellationToken) =>
        ReadAsync(table => table.ReadRows(begin, end, cancellationToken), cancellationToken);

    public Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName) =>
        ReadRow(grainId, reminderName, CancellationToken.None);

    public async Task<ReminderEntry?> ReadRow(GrainId grainId, string reminderName, CancellationToken cancellationToken)
    {
        if (await stages.IsPreparedAsync(cancellationToken))
            return await other.ReadRow(grainId, reminderName, cancellationToken);
        await stages.ReminderExit.RequireStoreIsCurrentAsync(cancellationToken);
        await ImportAsync(grainId, reminderName, cancellationToken);
        return await Own.ReadRow(grainId, reminderName, cancellationToken);
    }

    public Task<string?> UpsertRow(ReminderEntry entry) => UpsertRow(entry, CancellationToken.None);

    public Task<string?> UpsertRow(ReminderEntry entry, CancellationToken cancellationToken) => RaftReminderTable.IsNotice
        ? Own.UpsertRow(entry, cancellationToken)
        : ChangeAsync(entry.GrainId, entry.ReminderName, table => table.UpsertRow(entry, cancellationToken), cancellationToken);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag) =>
        RemoveRow(grainId, reminderName, eTag, CancellationToken.None);

    public Task<bool> RemoveRow(GrainId grainId, string reminderName, string eTag, CancellationToken cancellationToken)
    {
        // The move may begin between the removals from the two tables.
        bool isRemoved = false;
        return ChangeAsync(grainId, reminderName,
            async table => isRemoved |= await table.RemoveRow(grainId, reminderName, eTag, cancellationToken),
            cancellationToken);
    }

    public Task TestOnlyClearTable() => Together.AllAsync([other.TestOnlyClearTable(), Own.TestOnlyClearTable()]);

    /// <summary>Copies all reminders in the direction of the move, and returns their number.</summary>
    /// <param name="writes">If false, only counts.</param>
    public async Task<long> CopyAsync(bool writes, CancellationToken token)
    {
        long count = 0;
        for (long part = 0, size = (1L << 32) / Parts; part < Parts; part++)
        {
            (uint begin, uint end) = ((uint)(part * size), unchecked((uint)((part + 1) * size)));
            IList<ReminderEntry> theirs = (await other.ReadRows(begin, end, token)).Reminders;
            if (writes) await ImportAsync(theirs, token);
            IList<ReminderEntry> own =
                stages.Direction == MoveDirection.Out ? (await Own.ReadRows(begin, end, token)).Reminders : theirs;
            count += own.Count;
            if (!writes || stages.Direction == MoveDirection.In) continue;
            await stages.ReminderExit.RequireStoreIsCurrentAsync(token);
            await runtime.ForEachAsync(
                own.Concat(theirs).Select(entry => (entry.GrainId, entry.ReminderName)).Distinct(),
                Environment.ProcessorCount, id => ExportAsync(id.GrainId, id.ReminderName, token), token);
        }
        return count;
    }

    private async Task<ReminderTableData> ReadAsync(
        Func<IReminderTable, Task<ReminderTableData>> read, CancellationToken token)
    {
        MoveStage stage = await stages.ReadAsync(token);
        if (stage == MoveStage.Prepared) return await read(other);
        if (stage == MoveStage.Moving) await ImportAsync((await read(other)).Reminders, token);
        await stages.ReminderExit.RequireStoreIsCurrentAsync(token);
        return await read(Own);
    }

    private async Task<T> ChangeAsync<T>(
        GrainId grain, string name, Func<IReminderTable, Task<T>> change, CancellationToken token)
    {
        if (!await stages.IsPreparedAsync(token)) return await ChangeOwnAsync();
        T early = await change(other);
        // If the move has begun meanwhile, an import may have missed this change.
        return await MoveStages.AfterWriteAsync(
            async () => await stages.IsPreparedAsync(token) ? early : await ChangeOwnAsync());

        async Task<T> ChangeOwnAsync()
        {
            if (verdict.OrNull is { } silo) await silo.RequireAcceptedAsync(token);
            await stages.ReminderExit.RequireStoreIsCurrentAsync(token);
            await ImportAsync(grain, name, token);
            T result = await change(Own);
            return await MoveStages.AfterWriteAsync(async () =>
            {
                if (stages.Direction == MoveDirection.Out && await stages.MirrorsAsync(token))
                    await ExportAsync(grain, name, token);
                return result;
            });
        }
    }

    private async Task ImportAsync(GrainId grain, string name, CancellationToken token)
    {
        if (await stages.ReadAsync(token) == MoveStage.Moving)
            await ImportAsync(grain, name, await other.ReadRow(grain, name, token), token);
    }

    private Task ImportAsync(IEnumerable<ReminderEntry> entries, CancellationToken token) =>
        runtime.ForEachAsync(
            entries, atOnce: 64, entry => ImportAsync(entry.GrainId, entry.ReminderName, entry, token), token);

    private async Task ImportAsync(GrainId grain, string name, ReminderEntry? entry, CancellationToken token)
    {
        IKeyValueStore store = stages.Store;
        byte[] marker = _markers.Of(grain, name), key = _keys.Of(grain, name);
        if (await store.GetAsync(marker, default, token) is not null) return;
        // If a condition fails, another import has come first, or the move has finished.
        WritePlan import = stages.RequireMoving().RequireAbsent(marker, Reason.Move).Put(marker, "1"u8.ToArray(), Reason.Move);
        if (entry is not null) import.Put(key, GrainRows.Encode(entry, entry.ETag ?? ""), Reason.Record);
        await import.CommitAsync(store, token);
    }

    /// <summary>Writes of reminders have no condition, so an export is checked, and repeated if it came too late.
    /// </summary>
    private async Task ExportAsync(GrainId grain, string name, CancellationToken token)
    {
        ReminderEntry? own = await Own.ReadRow(grain, name, token);
        while (true)
        {
            string? exported = own?.ETag;
            bool isDone = true;
            if (own is not null) await other.UpsertRow(own, token);
            else if (await other.ReadRow(grain, name, token) is { } theirs)
                isDone = await other.RemoveRow(grain, name, theirs.ETag!, token);
            own = await Own.ReadRow(grain, name, token);
            if (isDone && own?.ETag == exported) return;
        }
    }
}
