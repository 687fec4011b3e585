using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Decides which rows a change of a state requires and writes. It commits nothing.</summary>
internal sealed class StatePlanner(IKeyValueStore store, RecordStore records)
{
    /// <summary>As many values as a state can have in one index.</summary>
    private const int MaxKept = 256;

    /// <summary>Plans the state's own row.</summary>
    public async ValueTask<RecordPlan> PlanRowAsync(
        byte[] key, StateAddress address, RecordVersion expected, StateChange change, long stamp, CancellationToken token)
    {
        TimeSpan? rowLife = change.Deletes ? change.EmptyRowLife : null;
        RecordPlan record = change.Value is { } value
            ? await records.PlanWriteAsync(key, value, expected, stamp, change.UseReserve, token)
            : await records.PlanClearAsync(key, expected, change.Deletes && rowLife is null, stamp, token, rowLife);
        if (change.Deletes && address.IsShortened) record.Plan.Add(await PlanIdEndAsync(address, rowLife, token));
        else if (address.WholeId is { } whole) record.Plan.Put(address.IdKey, whole, Reason.GrainId);
        return record;
    }

    /// <summary>Plans to remove the whole id of a shortened key, at once or after some time.</summary>
    public async Task<WritePlan> PlanIdEndAsync(StateAddress address, TimeSpan? life, CancellationToken token) =>
        life is not null
        && (address.WholeId ?? (await store.GetAsync(address.IdKey, default, token))?.ToArray()) is { } whole
            ? new WritePlan().Put(address.IdKey, whole, Reason.GrainId, life)
            : new WritePlan().Delete(address.IdKey, Reason.GrainId);

    /// <summary>Plans the state's index entries and its deadline.</summary>
    /// <param name="shared">The keys of entries to leave out, in hexadecimal.</param>
    /// <param name="guess">Null to read the present ties.</param>
    /// <param name="foreign">The indexes whose entries come from another build's function; null if there are none.
    /// </param>
    public async Task<TiesChange> PlanTiesAsync(StateAddress address, StateChange change, long stamp,
        StoredIndex[] indexes, List<string>? shared, TiesChange? guess, List<StoredIndex>? foreign,
        CancellationToken token)
    {
        TiesChange ties = guess ?? await TiesChange.BeginAsync(store, address, token);
        ties.KeepOnly(indexes);
        foreach (StoredIndex index in indexes)
        {
            if (change.Value is null) ties.Leave(index);
            else if (!change.Facts.Values.TryGetValue(index.Shape, out byte[][]? values)) ties.Mark(index);
            else if (foreign?.Contains(index) != true) ties.SetEntries(index, EntriesOf(index, values));
            else
            {
                ties.Mark(index);
                // The older index also answers this build's queries, until the successor is ready. A unique value
                // stays taken until the other build has looked at the state.
                if (Array.Exists(indexes, other => other.Shape == index.Shape && other.Id > index.Id))
                {
                    IEnumerable<byte[]> kept = ties.EntriesIn(index).Take(index.Shape.IsUnique ? MaxKept : 0);
                    ties.SetEntries(index, [.. kept, .. EntriesOf(index, values)]);
                }
            }
        }
        StateDeadline? deadline = null;
        if (change is { Value: not null, Facts.TimeToLive: { } left })
        {
            DateTimeOffset now = records.Runtime.Now, at = StateDeadline.After(now, left);
            DateTimeOffset queuedAt = ties.Ties.Deadline?.QueuedAt is { } queued && queued < at ? queued : at;
            deadline = new(at, queuedAt, stamp, change.KeepsRow) { WrittenAt = now };
        }
        ties.SetDeadline(deadline);
        return ties;

        IEnumerable<byte[]> EntriesOf(StoredIndex index, byte[][] values)
        {
            byte[] start = index.Entries(address.Kind.Service);
            return values.Select(value => index.EntryOf(value, address))
                .Where(entry => shared?.Contains(Convert.ToHexString([.. start, .. entry])) != true);
        }
    }
}
