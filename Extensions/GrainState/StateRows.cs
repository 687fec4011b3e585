using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Reads and writes the grain states of one service, in either layout, with their index entries.</summary>
/// <remarks>The version of a row in the old layout includes its stamp, by which the row is known again after its move.
/// </remarks>
/// <param name="service">As a part of a key.</param>
/// <param name="isUpgraded">Whether every silo knows the new layout.</param>
internal sealed class StateRows(IKeyValueStore store, string service, Func<Task<bool>> isUpgraded)
{
    private const int MostAttempts = 50;

    public RecordStore Records { private get; init; } = new(store);

    public IKeyValueStore Store => store;

    public string Service => service;

    public StateLayout Layout { get; } = new(store, service, isUpgraded);

    public IndexCatalogRow Catalog { get; } = new(store, service);

    /// <summary>Reads a state; null if it has no row.</summary>
    public Task<StoredRecord?> ReadAsync(StateAddress address, CancellationToken token) =>
        Layout.Known == LayoutStage.Moved || address.OldHash is null
            ? Records.ReadAsync(address.RowKey, token)
            : ReadEitherAsync(address, token);

    /// <inheritdoc cref="RecordStore.FenceAsync"/>
    public async Task<StoredRecord?> FenceAsync(
        StateAddress address, StoredRecord? read, long stamp, CancellationToken token)
    {
        LayoutStage stage = read is null ? await Layout.AdvanceAsync(token) : LayoutStage.Moved;
        bool isOld = stage == LayoutStage.Old || read?.Version.OldStamp is not null;
        StoredRecord? fenced = await Records.FenceAsync(isOld ? address.OldRowKey : address.RowKey, read, stamp, token,
            transaction => Layout.RequireCreatable(transaction, address, stage));
        if (fenced is null) await Layout.ReadAsync(token);
        return isOld && fenced is not null ? AsOld(fenced) : fenced;
    }

    /// <summary>Writes or clears a state if it still has the expected version.</summary>
    /// <exception cref="TakenValueException">Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">The change lacks the values of a unique index.</exception>
    public Task<RecordWrite> ChangeAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token) =>
        Layout.Known == LayoutStage.Moved && expected.OldStamp is null
            ? ChangeNewAsync(address, expected, change, token)
            : ChangeEitherAsync(address, expected, change, token);

    /// <remarks>In this order, a row that moves between the reads is found.</remarks>
    private async Task<StoredRecord?> ReadEitherAsync(StateAddress address, CancellationToken token)
    {
        StoredRecord? old = await Layout.ReadAsync(token) == LayoutStage.Moved
            ? null
            : await Records.ReadAsync(address.OldRowKey, token);
        if (old is not null && Layout.Known == LayoutStage.Old) return AsOld(old);
        return await Records.ReadAsync(address.RowKey, token) ?? (old is null ? null : AsOld(old));
    }

    private async Task<RecordWrite> ChangeEitherAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        if (await TryChangeOldAsync(address, expected, change, token) is { } old) return old;
        if (expected.OldStamp is { } stamp)
        {
            await Layout.MoveEarlyAsync(address, token);
            VersionedValue? moved = await store.ReadAsync(address.RowKey, default, token);
            if (moved is null || RecordHead.StampOf(moved.Value.Span) != stamp)
                return new RecordWrite(Applied: false, new(moved?.Version ?? 0, HasChunks: false));
            expected = new RecordVersion(moved.Version, expected.HasChunks);
        }
        else if (expected.Number == 0 && Layout.Known == LayoutStage.Moving)
        {
            // No old row can appear any more, so after this the new key alone decides.
            await Layout.MoveEarlyAsync(address, token);
        }
        return await ChangeNewAsync(address, expected, change, token);
    }

    private static StoredRecord AsOld(StoredRecord record) =>
        record with { Version = record.Version with { OldStamp = RecordHead.StampOf(record.Head.Value.Span) } };

    /// <returns>Null if the move has begun, and the change is still to be made.</returns>
    private async Task<RecordWrite?> TryChangeOldAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        LayoutStage stage = expected.OldStamp is null ? await Layout.AdvanceAsync(token) : Layout.Known;
        // Versions put a state's events in order, and those of the two layouts have nothing to do with each other.
        if (change.Events is not null && (stage = await Layout.AdvanceAsync(token)) == LayoutStage.Old)
            await Layout.RequireMovedAsync(token);
        if (stage != LayoutStage.Old) return null;

        TiesChange? ties = change.Facts.MayExpire ? await PlanAsync(address, change, [], token) : null;
        RecordWrite write = await WriteAsync(address.OldRowKey, address, expected, change, transaction =>
        {
            if (expected.Number == 0) Layout.RequireCreatable(transaction, address, stage);
            ties?.AddTo(transaction);
        }, token);
        if (write is { Applied: true, Version.Number: not 0 })
            return write with { Version = write.Version with { OldStamp = change.Stamp } };
        if (!write.Applied) return await Layout.ReadAsync(token) == LayoutStage.Old ? write : null;
        // A delete without an answer counts as applied if the row is gone, but the row may have moved instead.
        try
        {
            bool hasMoved = await store.GetAsync(address.RowKey, default, token) is { } moved
                && RecordHead.StampOf(moved.Span) == expected.OldStamp;
            return hasMoved ? null : write;
        }
        catch (UnavailableException failure)
        {
            throw new OutcomeUnknownException($"The state {address} may have been cleared.", failure);
        }
    }

    private async Task<RecordWrite> ChangeNewAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        IndexCatalog catalog = Catalog.Known;
        byte[] rowKey = address.RowKey;
        ReadOnlyMemory<byte> guardKey = address.GuardKeyIn(rowKey);
        Action<StoreTransaction>? events =
            change.Events is null ? null : await change.Events.PrepareAsync(rowKey, expected.Number, token);
        List<string>? shared = null;
        for (int attempt = 0; attempt < MostAttempts; attempt++)
        {
            StoredIndex[] indexes = IndexesOf(catalog, address);
            if (LacksUnique(indexes, change) is not null)
                indexes = IndexesOf(catalog = await Catalog.ReadAsync(token), address);
            if (LacksUnique(indexes, change) is { } unknown)
            {
                throw new InvalidOperationException($"The state {address} has the unique index '{unknown.Shape.Name}', "
                    + "which this writer does not know. Nothing was written. Add the index here too, or drop it.");
            }
            byte[]? guard = IndexCatalogRow.GuardOf(catalog, address.Kind);
            TiesChange? ties = guard is not null || change.Facts.MayExpire
                ? await PlanAsync(address, change, indexes, token, shared)
                : null;
            RecordWrite write = await WriteAsync(rowKey, address, expected, change, transaction =>
            {
                if (guard is null) transaction.RequireAbsent(guardKey);
                else transaction.RequireValue(guardKey, guard);
                ties?.AddTo(transaction);
                events?.Invoke(transaction);
            }, token);
            if (write.Refusal is not { } refusal) return write;

            bool isGuard = refusal.Key.Span.SequenceEqual(guardKey.Span);
            StoredIndex? claimed = ties?.FindClaim(refusal);
            if (!isGuard && claimed is null && !refusal.Key.Span.SequenceEqual(address.TiesKey)) return write;
            catalog = await (isGuard ? Catalog.KeepUpAsync(token) : Catalog.ReadAsync(token));
            if (claimed is not null && catalog.Find(claimed.Id) is { } index
                && await IsSharedAsync(address, change, index, refusal.Key, token))
                (shared ??= []).Add(Convert.ToHexString(refusal.Key.Span));
        }
        throw new ConflictException($"The indexes of the state {address} kept changing; nothing was written.");
    }

    /// <summary>Decides about a value that another state has claimed.</summary>
    /// <returns>True if this state has had the value since before the index, so that the build reports it; false if
    /// the value is free again.</returns>
    private async Task<bool> IsSharedAsync(
        StateAddress address, StateChange change, StoredIndex index, ReadOnlyMemory<byte> entry,
        CancellationToken token)
    {
        if (await store.GetAsync(entry, default, token) is not { } owner) return false;
        int start = index.Entries(service).Length;
        if (change.IsImport && index.Stage != IndexStage.Ready) return true;
        bool hasHadIt = index.Stage != IndexStage.Ready && await ReadAsync(address, token) is { Value: { } stored }
            && change.FactsOf!(stored).Values[index.Shape]
                .Any(value => entry.Span[start..].SequenceEqual(index.EntryOf(value, address)));
        if (hasHadIt) return true;
        throw new TakenValueException(
            index.Shape.Name, address, StateAddress.Parse(owner.Span) ?? throw RowFormat.Unreadable(entry));
    }

    private static StoredIndex[] IndexesOf(IndexCatalog catalog, StateAddress address)
    {
        if (catalog.Indexes.Length == 0) return [];
        string kind = address.Kind.Prefix;
        return Array.FindAll(catalog.Indexes, index => index.Kinds.Contains(kind));
    }

    private static StoredIndex? LacksUnique(StoredIndex[] indexes, StateChange change) =>
        indexes.Length == 0 || change.Value is null
            ? null
            : Array.Find(indexes, index => index.Shape.IsUnique && !change.Facts.Values.ContainsKey(index.Shape));

    /// <param name="shared">The keys of entries to leave out, in hexadecimal.</param>
    private async Task<TiesChange> PlanAsync(StateAddress address, StateChange change, StoredIndex[] indexes,
        CancellationToken token, List<string>? shared = null)
    {
        TiesChange ties = await TiesChange.BeginAsync(store, address, token);
        ties.KeepOnly(indexes);
        foreach (StoredIndex index in indexes)
        {
            if (change.Value is null) ties.SetEntries(index, []);
            else if (!change.Facts.Values.TryGetValue(index.Shape, out byte[][]? values)) ties.Mark(index);
            else ties.SetEntries(index, values.Select(value => index.EntryOf(value, address)).Where(
                entry => shared?.Contains(Convert.ToHexString([.. index.Entries(service), .. entry])) != true));
        }
        StateDeadline? deadline = null;
        if (change is { Value: not null, Facts.TimeToLive: { } left })
        {
            DateTimeOffset at = StateDeadline.After(left);
            deadline = new(at, ties.Ties.Deadline?.QueuedAt is { } queued && queued < at ? queued : at, change.Stamp,
                change.KeepsRow);
        }
        ties.SetDeadline(deadline);
        return ties;
    }

    private Task<RecordWrite> WriteAsync(byte[] key, StateAddress address, RecordVersion expected, StateChange change,
        Action<StoreTransaction> more, CancellationToken token)
    {
        // With events the row stays. If the answer is lost, only the row can tell that they were stored.
        bool deletes = change is { Value: null, KeepsRow: false, Events: null };
        return change.Value is { } value
            ? Records.WriteAsync(key, value, expected, token, change.Stamp, change.UseReserve, Also)
            : Records.ClearAsync(key, expected, deletes, token, Also, change.Stamp);

        void Also(StoreTransaction transaction)
        {
            more(transaction);
            change.Require?.Invoke(transaction);
            if (deletes && address.IsShortened) transaction.Delete(address.IdKey);
            else if (address.WholeId is { } whole) transaction.Put(address.IdKey, whole);
        }
    }
}
