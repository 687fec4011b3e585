using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>A change of a state that is ready to be committed, alone or with others.</summary>
/// <param name="Ties">Null if the state has neither a guard nor a deadline.</param>
/// <param name="IsRecorded">Whether the state has a history or a feed.</param>
/// <param name="Written">The row to remember for the next patch; null if there is none.</param>
internal readonly record struct StatePlan(RecordPlan Record, TiesChange? Ties, bool IsRecorded, WrittenRow? Written);

/// <summary>Reads and writes the grain states of one service, with all rows that change together with them.</summary>
/// <remarks>Invariant: no state is written, or reported as missing, while the service has states under the keys of
/// 0.2.0. Such a call waits until the <see cref="Layout"/> has moved them.</remarks>
internal sealed class StateRows
{
    private const int MostAttempts = 50;

    private readonly StatePlanner _planner;
    private readonly RecentWrites _recent = new();

    /// <param name="service">As a part of a key.</param>
    /// <param name="mayMove">Whether this process may give the states of 0.2.0 their new keys.</param>
    /// <param name="records">Null for one with the system's runtime.</param>
    public StateRows(IKeyValueStore store, string service, Func<Task<bool>> mayMove, RecordStore? records = null)
    {
        (Store, Service, Records) = (store, service, records ?? new RecordStore(store));
        Layout = new StateLayout(store, service, mayMove, Runtime);
        Catalog = new IndexCatalogRow(store, service, Runtime);
        Roles = new IndexRoles(store, service);
        Brake = new OutboxBrake(Records);
        _planner = new StatePlanner(store, Records);
    }

    public IKeyValueStore Store { get; }

    public string Service { get; }

    public RecordStore Records { get; }

    public StateLayout Layout { get; }

    public IndexCatalogRow Catalog { get; }

    public IndexRoles Roles { get; }

    public OutboxBrake Brake { get; }

    public WrittenRows Written { get; init; } = new(WrittenRows.DefaultOwnBytes);

    public ProviderRuntime Runtime => Records.Runtime;

    /// <summary>Whether no state is still to come from another provider; null if none ever is.</summary>
    public Func<CancellationToken, ValueTask<bool>>? HaveArrived { get; init; }

    /// <summary>A store that repeats commits sends no patches: after a refused one, an earlier attempt could still be applied.</summary>
    private bool CanPatch => Records is { Client: not null, AwaitsOutcomes: false };

    private bool HasNewKeys => Layout.Known == LayoutStage.Moved;

    /// <summary>Reads a state; null if it has no row.</summary>
    public Task<StoredRecord?> ReadAsync(StateAddress address, CancellationToken token) =>
        HasNewKeys ? Records.ReadAsync(address.RowKey, token) : ReadBeforeMoveAsync(address, token);

    /// <inheritdoc cref="RecordStore.FenceAsync"/>
    public async Task<StoredRecord?> FenceAsync(
        StateAddress address, StoredRecord? read, long stamp, CancellationToken token)
    {
        await Layout.RequireMovedAsync(token);
        return await Records.FenceAsync(address.RowKey, read, stamp, token);
    }

    /// <summary>Writes or clears a state if it still has the expected version.</summary>
    /// <exception cref="TakenValueException">Nothing was written.</exception>
    /// <exception cref="InvalidOperationException">The change lacks the values of a unique index.</exception>
    public Task<RecordWrite> ChangeAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token) =>
        Records.Client is { } client && IsPlain(address, expected, change)
            ? ChangePlainAsync(client, address, expected, change, token)
            : PlanAndCommitAsync(address, expected, change, token);

    /// <summary>Makes all changes or none. If one is refused, the others' results have its <see cref="Refusal"/>.</summary>
    /// <inheritdoc cref="ChangeAsync"/>
    public async Task<RecordWrite[]> ChangeAllAsync(StateWrite[] writes, CancellationToken token)
    {
        if (writes is [var only]) return [await ChangeAsync(only.Address, only.Expected, only.Change, token)];
        if (Runtime.Faults.Has(FaultPoint.StatesCommittedApart))
            return await Together.AllAsync(writes.Select(write => ChangeAsync(write.Address, write.Expected, write.Change, token)));
        return await PlanAndCommitAsync([.. writes], token);
    }

    /// <summary>
    /// Plans a change of a state, by what this silo knows of the catalog. If that is out of date, the plan is
    /// refused for its <see cref="Reason.Guard"/>.
    /// </summary>
    /// <param name="shared">The keys of unique entries to leave out, in hexadecimal.</param>
    /// <param name="hasAllEvents">Whether no other state of the commit has staged events.</param>
    /// <exception cref="InvalidOperationException">The change lacks the values of a unique index.</exception>
    public async ValueTask<StatePlan> PlanAsync(StateWrite write, List<string>? shared, bool hasAllEvents, CancellationToken token)
    {
        (StateAddress address, RecordVersion expected, StateChange change) = write;
        IndexCatalog catalog = Catalog.Known;
        StoredIndex[] indexes = catalog.IndexesOf(address.Kind);
        if (LacksUnique(indexes, change) is not null)
            indexes = (catalog = await Catalog.ReadAsync(token)).IndexesOf(address.Kind);
        if (LacksUnique(indexes, change) is { } unknown)
        {
            throw new InvalidOperationException($"The state {address} has the unique index '{unknown.Shape.Name}', "
                + "which this writer does not know. Nothing was written. Add the index here too, or drop it.");
        }
        if (indexes.Length > 0 && change.Value is not null)
            await new UniqueValues(this, address, change).RefreshEntriesAsync(catalog, indexes, token);
        byte[] rowKey = address.RowKey;
        byte[]? guard = IndexCatalogRow.GuardOf(catalog, address.Kind);
        long stamp = change.Stamp ?? Runtime.NextRandom();
        RecentWrite? recent = _recent.Take(address, expected.Number);
        TiesChange? ties = guard is not null || change.Facts.MayExpire
            ? await _planner.PlanTiesAsync(address, change, stamp, indexes, shared, recent?.GuessTies(address),
                await FindForeignAsync(catalog, indexes, token), token)
            : null;
        if (ties is { Claims.Count: > 0 })
            await new UniqueValues(this, address, change).PrepareAsync(catalog, ties.Claims, token);
        WritePlan? events = change.Events is null ? null : await change.Events.PlanAsync(rowKey, expected.Number, hasAllEvents, token);
        var recorded = RecordedChange.Of(Records, Store as KvClient, catalog, write);
        foreach (FeedStream feed in recorded?.Feeds ?? [])
            await Brake.PassAsync(feed.KeysIn(Service), FeedEvent.EstimateBytes(change.Value?.Length ?? 0), token);
        StateWrite forRow = recorded?.ForRow ?? write;
        RecordPlan record = await _planner.PlanRowAsync(rowKey, address, forRow.Expected, forRow.Change, stamp, token);
        if (guard is not null) record.Plan.RequireValue(address.GuardKeyIn(rowKey), guard, Reason.Guard);
        else if (!Runtime.Faults.Has(FaultPoint.WriteIgnoresGuard))
            record.Plan.RequireAbsent(address.GuardKeyIn(rowKey), Reason.Guard);
        ties?.AddTo(record.Plan);
        if (recorded is not null)
            await recorded.AddToAsync(record, recent, CanPatch && !write.MustBeWhole ? Written : null, token);
        record.Plan.Add(events).Add(change.Also);
        WrittenRow? written = ReplaceWritten(rowKey, write.MustBeWhole ? default : expected, change, stamp, out byte[]? patch);
        if (patch is not null) record.Plan.PatchRecord(patch);
        return new StatePlan(record, ties, IsRecorded: recorded is not null, written);
    }

    private async ValueTask<List<StoredIndex>?> FindForeignAsync(
        IndexCatalog catalog, StoredIndex[] indexes, CancellationToken token)
    {
        List<StoredIndex>? foreign = null;
        foreach (StoredIndex index in indexes)
            if (await Roles.RoleOfAsync(catalog, index, token) == IndexRole.Foreign) (foreign ??= []).Add(index);
        return foreign;
    }

    /// <remarks>Rows move only from the old keys to the new ones, so the new key is read last.</remarks>
    private async Task<StoredRecord?> ReadBeforeMoveAsync(StateAddress address, CancellationToken token)
    {
        // Only a tool has an address with an old key, from a listing.
        byte[] first = address.OldHash is null ? address.RowKey : address.OldRowKey;
        if (await Records.ReadAsync(first, token) is { } found) return found;
        if (address.OldHash is null) await Layout.MoveAnyAsync(token);
        return await Records.ReadAsync(address.RowKey, token);
    }

    /// <returns>Null unless the change writes one large row, and the cluster's formats have patches.</returns>
    private WrittenRow? ReplaceWritten(byte[] key, RecordVersion expected, StateChange change, long stamp, out byte[]? patch)
    {
        patch = null;
        return change.Value is { Length: >= WrittenRows.LeastBytes } value && Records.FitsOneRow(value) && CanPatch
            ? Written.Replace(key, expected.Number, value.Span, stamp, out patch)
            : null;
    }

    /// <summary>Whether the plan of a change would have only the row's version, the missing guard, and one put.</summary>
    private bool IsPlain(StateAddress address, RecordVersion expected, StateChange change) =>
        change is { Value: { } value, Events: null, Also: null, UseReserve: false, Facts.MayExpire: false }
        && Records.FitsOneRow(value) && !Records.AwaitsOutcomes && HasNewKeys && !expected.HasChunks
        && !expected.IsFleeting && address.WholeId is null && !Catalog.Known.Mentions(address.Kind)
        && !Runtime.Faults.Has(FaultPoint.WriteIgnoresGuard);

    /// <summary>Commits that plan without making it. Most writes are plain, and this saves a tenth of their cost.</summary>
    private async Task<RecordWrite> ChangePlainAsync(
        KvClient client, StateAddress address, RecordVersion expected, StateChange change, CancellationToken token)
    {
        (byte[] key, long stamp) = (address.RowKey, change.Stamp ?? Runtime.NextRandom());
        WrittenRow? written = ReplaceWritten(key, expected, change, stamp, out byte[]? patch);
        ReadOnlyMemory<byte> head = written?.Bytes ?? RecordHead.Inline(change.Value!.Value.Span, stamp);
        OperationAnswer? answer = null;
        try
        {
            ReadOnlyMemory<byte> value = patch is null ? head : patch;
            if (client.TrySendGuardedPut(key, expected.Number, address.GuardKeyIn(key), value, patch is not null, token) is { } sent)
                answer = await sent;
        }
        catch (OutcomeUnknownException)
        {
            if (await Records.TryFindOwnWritesAsync([new(key, head.ToArray(), Chunks: null, expected, new())], token) is not [var own])
                throw;
            return own;
        }
        if (written is not null && answer is { Status: AnswerStatus.Committed })
            Written.Keep(written, answer.Value.Version.Version);
        return answer is { Status: AnswerStatus.Committed } or { Status: AnswerStatus.Conflict, Version.Condition: 0 }
            ? new RecordWrite(answer.Value.Status == AnswerStatus.Committed, new(answer.Value.Version.Version, HasChunks: false))
            : await PlanAndCommitAsync(address, expected, change, token);
    }

    private async Task<RecordWrite> PlanAndCommitAsync(
        StateAddress address, RecordVersion expected, StateChange change, CancellationToken token) =>
        (await PlanAndCommitAsync([new(address, expected, change)], token))[0];

    private async Task<RecordWrite[]> PlanAndCommitAsync(StateWrite[] writes, CancellationToken token)
    {
        await Layout.RequireMovedAsync(token);
        var plans = new StatePlan[writes.Length];
        var shared = new List<string>?[writes.Length];
        bool eventsAreAlone = writes.Count(write => write.Change.Events is not null) <= 1;
        for (int attempt = 0; attempt < MostAttempts; attempt++)
        {
            for (int i = 0; i < writes.Length; i++) plans[i] = await PlanAsync(writes[i], shared[i], eventsAreAlone, token);
            RecordWrite[] results = await Records.CommitAsync(Array.ConvertAll(plans, plan => plan.Record), token);
            if (results[0].Applied) return Remember(writes, plans, results);
            int refused = results[0].Refusal?.Plan ?? 0;
            switch (results[refused].Refusal)
            {
                case null when writes[refused].Expected.IsFleeting && results[refused].Version.Number == 0:
                    writes[refused] = writes[refused] with { Expected = default };
                    break;
                case { Reason: Reason.Guard }: await Catalog.KeepUpAsync(token); break;
                case { Reason: Reason.Event }: break;
                case { Reason: Reason.Patch }: writes = Array.ConvertAll(writes, write => write with { MustBeWhole = true }); break;
                case { Reason: Reason.Ties }: await Catalog.ReadAsync(token); break;
                case { Reason: Reason.UniqueValue, Key: var entry }:
                    if (await IsSharedAsync(writes, plans, refused, entry, token))
                        (shared[refused] ??= []).Add(Convert.ToHexString(entry.Span));
                    break;
                default: return results;
            }
        }
        throw new ConflictException($"The indexes of the state {writes[0].Address} kept changing; nothing was written.");
    }

    /// <inheritdoc cref="UniqueValues.IsSharedAsync"/>
    private Task<bool> IsSharedAsync(StateWrite[] writes, StatePlan[] plans, int refused, ReadOnlyMemory<byte> entry, CancellationToken token)
    {
        (StateAddress address, _, StateChange change) = writes[refused];
        StoredIndex index = plans[refused].Ties!.IndexOf(entry)!;
        int first = Array.FindIndex(plans, plan => plan.Ties?.IndexOf(entry) is not null);
        return first == refused
            ? new UniqueValues(this, address, change).IsSharedAsync(index, entry, token)
            : throw new TakenValueException(index.Shape.Name, address, writes[first].Address);
    }

    private RecordWrite[] Remember(StateWrite[] writes, StatePlan[] plans, RecordWrite[] results)
    {
        for (int i = 0; i < writes.Length; i++)
        {
            if (plans[i].Written is { } written) Written.Keep(written, results[i].Version.Number);
            byte[]? head = plans[i] is { IsRecorded: true, Written: null } ? plans[i].Record.Head : null;
            if (plans[i].Ties is { } ties) _recent.Remember(writes[i].Address, results[i].Version.Number, ties.Planned, head);
        }
        return results;
    }

    private static StoredIndex? LacksUnique(StoredIndex[] indexes, StateChange change) =>
        indexes.Length == 0 || change.Value is null
            ? null
            : Array.Find(indexes, index => index.Shape.IsUnique && !change.Facts.Values.ContainsKey(index.Shape));
}
