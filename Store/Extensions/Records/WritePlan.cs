using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Why a plan has a condition or a write.</summary>
internal enum Reason : byte
{
    /// <summary>The record itself: it has the expected version, and gets its new head.</summary>
    Record,

    /// <summary>The chunks of a large value, and the lease of their upload.</summary>
    Chunks,

    /// <summary>The writer knows the state's present indexes.</summary>
    Guard,

    /// <summary>The row that lists a state's index entries and its deadline.</summary>
    Ties,
    IndexEntry,

    /// <summary>No other state has this value of a unique index.</summary>
    UniqueValue,
    Deadline,

    /// <summary>The whole id of a grain whose key is shortened.</summary>
    GrainId,

    /// <summary>A staged event. Refused if a split has parted the queues of a write's events.</summary>
    Event,

    /// <summary>A move to or from another provider is in the stage that the writer assumes.</summary>
    Move,

    /// <summary>Other rows of the same journal or event log.</summary>
    Log,

    /// <summary>A replaced version of a state.</summary>
    History,

    /// <summary>An event of a feed.</summary>
    Feed,

    /// <summary>A staged reminder, or its notice.</summary>
    Reminder,

    /// <summary>A plain key that a grain has staged.</summary>
    Key,

    /// <summary>The outcome of an atomic call, which no other attempt has stored.</summary>
    Receipt,

    /// <summary>A state that an atomic method may have read, and has not changed.</summary>
    UnchangedState,

    /// <summary>A staged call, its sender's counter, its target's mark, or its dead letter.</summary>
    Call,

    /// <summary>The head, the entries or the place of a grain's collection.</summary>
    Collection,

    /// <summary>An entry's key that was guessed to be new. After its refusal, the keys are read.</summary>
    NewEntry,

    /// <summary>Only in a refusal: the plans must be made again without patches.</summary>
    Patch,
}

/// <summary>A condition that did not hold.</summary>
/// <param name="Plan">Its plan's place among those that were committed together.</param>
/// <param name="Version">The version that the key had; 0 if it was missing.</param>
internal sealed record Refusal(int Plan, Reason Reason, ReadOnlyMemory<byte> Key, long Version)
{
    /// <summary>The value of a counter whose bound has refused an increment; null for any other condition.</summary>
    public long? Counter { get; init; }
}

/// <summary>Conditions and writes, each with its reason. Making a plan changes nothing. Not thread-safe.</summary>
internal sealed class WritePlan
{
    private readonly List<(TransactionCondition Condition, Reason Reason)> _conditions = new(capacity: 2);
    private readonly List<(WriteOperation Write, Reason Reason)> _writes = new(capacity: 1);

    public IReadOnlyList<(WriteOperation Write, Reason Reason)> Writes => _writes;

    /// <summary>The number of conditions and writes.</summary>
    public int Count => _conditions.Count + _writes.Count;

    /// <summary>Whether a full store must take these writes too.</summary>
    public bool UsesReserve { get; init; }

    /// <summary>Takes what an application's transaction holds now.</summary>
    public static WritePlan Of(StoreTransaction keys)
    {
        var plan = new WritePlan();
        foreach (TransactionCondition condition in keys.JoinConditions()?.Select(one => one.Condition) ?? keys.Conditions)
            plan.Require(condition, Reason.Key);
        foreach (WriteOperation write in keys.Writes) plan.Write(write, Reason.Key);
        return plan;
    }

    /// <summary>Applies the writes of all plans as one, if all their conditions hold.</summary>
    /// <returns>The version of each write, in order; or else the first condition that failed.</returns>
    public static async Task<(IReadOnlyList<long> Versions, Refusal? Refusal)> CommitAsync(
        IKeyValueStore store, WritePlan[] plans, CancellationToken token)
    {
        if (FindClash(plans) is { } clash) return ([], clash);
        StoreTransaction transaction = store.Transaction();
        foreach (WritePlan plan in plans) plan.AddTo(transaction);
        if (Array.TrueForAll(plans, plan => plan.UsesReserve)) transaction.UseReserve();
        TransactionResult result;
        try
        {
            result = await transaction.CommitAsync(token);
        }
        catch (QueuesApartException)
        {
            return ([], new Refusal(Plan: 0, Reason.Event, Key: default, Version: 0));
        }
        catch (PatchRefusedException)
        {
            return ([], new Refusal(Plan: 0, Reason.Patch, Key: default, Version: 0));
        }
        if (result.Conflict is not { } conflict) return (result.Versions, null);
        // Only staged keys have bounds, and they go with the first plan.
        if (conflict.Counter is { } counter)
            return ([], new Refusal(Plan: 0, Reason.Key, conflict.Key, conflict.Version) { Counter = counter.Value });
        (int failed, int place) = (0, conflict.Condition);
        while (place >= plans[failed]._conditions.Count) place -= plans[failed++]._conditions.Count;
        return ([], new Refusal(failed, plans[failed]._conditions[place].Reason, conflict.Key, conflict.Version));
    }

    /// <inheritdoc cref="KvClient.CanEnqueueTogether"/>
    public static bool CanEnqueue(IKeyValueStore store, IEnumerable<byte[]> prefixes) =>
        store is KvClient client && client.CanEnqueueTogether(prefixes);

    /// <returns>The condition that failed; null if the writes were applied.</returns>
    public async Task<Refusal?> CommitAsync(IKeyValueStore store, CancellationToken token) =>
        (await CommitAsync(store, [this], token)).Refusal;

    /// <param name="version">0 if the key must be missing.</param>
    public WritePlan RequireVersion(ReadOnlyMemory<byte> key, long version, Reason reason, ColumnFamily family = default) =>
        Require(new TransactionCondition(key, version, Family: family), reason);

    public WritePlan RequireAbsent(ReadOnlyMemory<byte> key, Reason reason) => RequireVersion(key, 0, reason);

    public WritePlan RequireValue(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, Reason reason, ColumnFamily family = default) =>
        Require(new TransactionCondition(key, Version: null, value, family), reason);

    public WritePlan Put(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, Reason reason, TimeSpan? timeToLive = null,
        ColumnFamily family = default) =>
        Write(new WriteOperation(key, value, family) { TimeToLive = timeToLive }, reason);

    /// <summary>Puts the result of a patch, whose base this plan requires.</summary>
    public void PutPatch(byte[] key, byte[] patch, Reason reason, TimeSpan timeToLive, ColumnFamily family) =>
        Write(new WriteOperation(key, patch, family) { TimeToLive = timeToLive, IsPatch = true }, reason);

    /// <summary>Sends a patch in place of the value of the first write, which is a record's own.</summary>
    public void PatchRecord(byte[] patch) => _writes[0] = (_writes[0].Write with { Value = patch, IsPatch = true }, Reason.Record);

    public WritePlan Delete(ReadOnlyMemory<byte> key, Reason reason, ColumnFamily family = default) =>
        Write(new WriteOperation(key, default(ReadOnlyMemory<byte>?), family), reason);

    /// <summary>Adds a row to the end of a queue. Ask <see cref="CanEnqueue"/> first.</summary>
    public WritePlan Enqueue(byte[] prefix, ReadOnlyMemory<byte> value, Reason reason) =>
        Write(new WriteOperation(QueueKeys.Last(prefix), value) { Enqueues = true }, reason);

    /// <param name="other">Null adds nothing. Whether the writes use the reserve stays as this plan says.</param>
    public WritePlan Add(WritePlan? other)
    {
        if (other is null) return this;
        _conditions.AddRange(other._conditions);
        _writes.AddRange(other._writes);
        return this;
    }

    /// <summary>
    /// The store checks all conditions before any write. So it would let two plans claim the same value, or write the
    /// same record.
    /// </summary>
    private static Refusal? FindClash(WritePlan[] plans)
    {
        for (int later = 1; later < plans.Length; later++)
        {
            foreach ((TransactionCondition condition, Reason reason) in plans[later]._conditions)
            {
                if (plans.Take(later).SelectMany(plan => plan._writes)
                    .Any(earlier => earlier.Write.Key.Span.SequenceEqual(condition.Key.Span)))
                    return new Refusal(later, reason, condition.Key, condition.Version ?? 0);
            }
        }
        return null;
    }

    private WritePlan Require(in TransactionCondition condition, Reason reason)
    {
        _conditions.Add((condition, reason));
        return this;
    }

    private WritePlan Write(in WriteOperation write, Reason reason)
    {
        _writes.Add((write, reason));
        return this;
    }

    private void AddTo(StoreTransaction transaction)
    {
        foreach ((TransactionCondition condition, _) in _conditions) transaction.AddCondition(condition);
        foreach ((WriteOperation write, _) in _writes) transaction.Add(write);
    }
}
