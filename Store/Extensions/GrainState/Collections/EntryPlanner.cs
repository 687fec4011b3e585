using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>The head that a commit leaves, with its row. Both are null if the collection is then empty.</summary>
/// <param name="IsWritten">False if the changes turn out to change nothing.</param>
internal readonly record struct PlannedHead(CollectionHead? Head, byte[]? Row, bool IsWritten);

/// <summary>Returns the row to store for a value that replaces a stored one.</summary>
internal delegate ValueTask<byte[]> ReplaceEntry(byte[] storedRow, EntryChange change);

/// <summary>Plans the commits of one activation's collection. It serves one commit at a time.</summary>
/// <remarks>
/// The count needs to know which keys are new. The head shows that of appended keys. Most others are new too, so the
/// plan requires that instead of reading them. If such a guess fails, the caller plans again without guesses.
/// </remarks>
internal sealed class EntryPlanner(HeldCollection held, ReplaceEntry replace)
{
    /// <summary>Whether the last keys that had to be read were in use, so that the next ones are likely to be too.
    /// </summary>
    private bool _overwrites;

    private ProviderRuntime Runtime => held.Records.Runtime;

    /// <param name="mayGuess">False after a refusal for <see cref="Reason.NewEntry"/>.</param>
    public async ValueTask<PlannedHead> PlanAsync(WritePlan plan, EntryChanges changes, bool mayGuess)
    {
        await held.RequireHeadAsync(plan);
        CollectionHead? head = held.Head, kept = changes.Clears ? null : head;
        int writes = plan.Writes.Count;
        if (head is not null && kept is null) ClearedEntries.Add(plan, held.Address, head.Generation);

        Dictionary<ReadOnlyMemory<byte>, byte[]?>? read =
            kept is null ? null : await ReadAsync(kept, changes, guesses: mayGuess && !_overwrites);
        Generation generation = kept?.Generation ?? NewGeneration(head);
        (long count, UInt128 ceiling) = (kept?.Count ?? 0, kept?.Ceiling ?? 0);
        foreach ((ReadOnlyMemory<byte> key, EntryChange change) in changes.ByKey)
        {
            byte[] whole = [.. held.PrefixOf(generation), .. key.Span];
            byte[]? stored = null;
            bool isGuessed = kept?.MayHave(key.Span) == true && read?.TryGetValue(key, out stored) != true;
            if (isGuessed && !Runtime.Faults.Has(FaultPoint.EntryAssumedNew))
                plan.RequireVersion(whole, 0, Reason.NewEntry, CollectionAddress.Family);
            count += (change.Row is null ? 0 : 1) - (stored is null ? 0 : 1);
            if (change.Row is not null) ceiling = UInt128.Max(ceiling, CollectionHead.StartOf(key.Span));
            byte[]? row = stored is null || change.Row is null ? change.Row : await replace(stored, change);
            if (row is not null) plan.Put(whole, row, Reason.Collection, family: CollectionAddress.Family);
            else if (stored is not null) plan.Delete(whole, Reason.Collection, CollectionAddress.Family);
        }
        if (plan.Writes.Count == writes) return new PlannedHead(head, Row: null, IsWritten: false);
        CollectionHead? next = count > 0 ? new(generation, count, Runtime.NextRandom(), ceiling) : null;
        return new PlannedHead(next, held.PlanHead(plan, next), IsWritten: true);
    }

    public void NoteCommitted(PlannedHead planned)
    {
        if (planned.IsWritten) held.Adopt(planned.Head, planned.Row);
    }

    private Generation NewGeneration(CollectionHead? cleared) =>
        cleared is not null && Runtime.Faults.Has(FaultPoint.ClearKeepsGeneration)
            ? cleared.Generation
            : Generation.New(Runtime);

    /// <summary>Finds the stored rows of the changed keys, except for those that are guessed to be new.</summary>
    /// <returns>Null if all are guessed.</returns>
    private async ValueTask<Dictionary<ReadOnlyMemory<byte>, byte[]?>?> ReadAsync(
        CollectionHead head, EntryChanges changes, bool guesses)
    {
        List<ReadOnlyMemory<byte>>? keys = null, unknown = null;
        foreach ((ReadOnlyMemory<byte> key, EntryChange change) in changes.ByKey)
        {
            bool mayBeNew = change.Row is not null && !held.Remembers(key);
            if (mayBeNew && guesses) continue;
            (keys ??= []).Add(key);
            if (mayBeNew) (unknown ??= []).Add(key);
        }
        if (keys is null) return null;
        byte[]?[] rows = await held.ReadRowsAsync(head, keys, default);
        Dictionary<ReadOnlyMemory<byte>, byte[]?> read = keys.Zip(rows).ToDictionary(BytesComparer.Instance);
        if (unknown is not null) _overwrites = unknown.Exists(key => read[key] is not null);
        return read;
    }
}
