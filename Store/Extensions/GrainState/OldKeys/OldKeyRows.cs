using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reads and writes states while some may still have the keys of 0.2.0. After the move, nothing calls it.
/// </summary>
/// <remarks>The version of a row in the old layout includes its stamp, by which the row is known again after its move.
/// </remarks>
internal sealed class OldKeyRows(IKeyValueStore store, RecordStore records, StateLayout layout, StatePlanner planner)
{
    /// <remarks>In this order, a row that moves between the reads is found.</remarks>
    public async Task<StoredRecord?> ReadAsync(StateAddress address, CancellationToken token)
    {
        StoredRecord? old = await layout.ReadAsync(token) == LayoutStage.Moved
            ? null
            : await records.ReadAsync(address.OldRowKey, token);
        if (old is not null && layout.Known == LayoutStage.Old) return AsOld(old);
        return await records.ReadAsync(address.RowKey, token) ?? (old is null ? null : AsOld(old));
    }

    /// <inheritdoc cref="RecordStore.FenceAsync"/>
    public async Task<StoredRecord?> FenceAsync(
        StateAddress address, StoredRecord? read, long stamp, CancellationToken token)
    {
        LayoutStage stage = read is null ? await layout.AdvanceAsync(token) : LayoutStage.Moved;
        bool isOld = stage == LayoutStage.Old || read?.Version.OldStamp is not null;
        StoredRecord? fenced = await records.FenceAsync(isOld ? address.OldRowKey : address.RowKey, read, stamp, token,
            layout.RequireCreatable(address, stage));
        if (fenced is null) await layout.ReadAsync(token);
        return isOld && fenced is not null ? AsOld(fenced) : fenced;
    }

    /// <summary>Makes a change under the old key, or else brings the state to its new key.</summary>
    /// <returns>The change's result. If that is null, make the change under the new key, with the returned version.
    /// </returns>
    public async Task<(RecordWrite? Result, RecordVersion Expected)> ChangeOrMoveAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        if (await TryChangeAsync(address, expected, change, token) is { } old) return (old, default);
        // No old row can appear any more, so after this the new key alone decides.
        if (expected.OldStamp is not null || expected.Number == 0) await layout.MoveEarlyAsync(address, token);
        if (expected.OldStamp is not { } stamp) return (null, expected);
        VersionedValue? moved = await store.ReadAsync(address.RowKey, default, token);
        return moved is not null && RecordHead.StampOf(moved.Value.Span) == stamp
            ? (null, new RecordVersion(moved.Version, expected.HasChunks))
            : (new RecordWrite(Applied: false, new(moved?.Version ?? 0, HasChunks: false)), default);
    }

    private static StoredRecord AsOld(StoredRecord record) =>
        record with { Version = record.Version with { OldStamp = RecordHead.StampOf(record.Head.Value.Span) } };

    /// <returns>Null if the move has begun, and the change is still to be made.</returns>
    private async Task<RecordWrite?> TryChangeAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        LayoutStage stage = expected.OldStamp is null ? await layout.AdvanceAsync(token) : layout.Known;
        // Versions put a state's events in order, and those of the two layouts have nothing to do with each other.
        if (change.Events is not null && (stage = await layout.AdvanceAsync(token)) == LayoutStage.Old)
            await layout.RequireMovedAsync(token);
        if (stage != LayoutStage.Old) return null;

        long stamp = change.Stamp ?? records.Runtime.NextRandom();
        TiesChange? ties =
            change.Facts.MayExpire
                ? await planner.PlanTiesAsync(address, change, stamp, [], shared: null, guess: null, token)
                : null;
        RecordPlan record = await planner.PlanRowAsync(address.OldRowKey, address, expected, change, stamp, token);
        if (expected.Number == 0) record.Plan.Add(layout.RequireCreatable(address, stage));
        ties?.AddTo(record.Plan);
        record.Plan.Add(change.Also);
        RecordWrite write = (await records.CommitAsync([record], token))[0];
        if (write is { Applied: true, Version.Number: not 0 })
            return write with { Version = write.Version with { OldStamp = stamp } };
        if (!write.Applied) return await layout.ReadAsync(token) == LayoutStage.Old ? write : null;
        return await HasMovedAsync(address, expected, token) ? null : write;
    }

    /// <summary>A delete without an answer counts as applied if the row is gone, but the row may have moved instead.
    /// </summary>
    private async Task<bool> HasMovedAsync(StateAddress address, RecordVersion expected, CancellationToken token)
    {
        try
        {
            return await store.GetAsync(address.RowKey, default, token) is { } moved
                && RecordHead.StampOf(moved.Span) == expected.OldStamp;
        }
        catch (UnavailableException failure)
        {
            throw new OutcomeUnknownException($"The state {address} may have been cleared.", failure);
        }
    }
}
