using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <content>Compares the entries with the states, and changes neither.</content>
internal sealed partial class IndexKeeper
{
    /// <summary>Compares a part: first the states with their entries, and then the entries with their states.</summary>
    public async Task<IndexCheck> CheckAsync(byte[]? after, CancellationToken token)
    {
        byte[] start = index.Entries(rows.Service);
        bool hasReachedEntries = after.AsSpan().StartsWith(start);
        if (!hasReachedEntries)
        {
            StateAddress[] states = await NextStatesAsync(after, token);
            string[] ofStates = await ForEachAsync(states, state => CheckAsync(state, token), token);
            return new IndexCheck(states.Length, ofStates, states.Length == PageStates ? states[^1].RowKey : start);
        }

        KeyRange rest = KeyRange.Prefix(start) with { Start = KeyRange.NextKey(after) };
        var onePage = new ScanOptions(Limit: PageStates);
        KeyValueEntry[] entries = await Store.ScanAsync(rest, onePage, token).ToArrayAsync(token);
        string[] ofEntries = await ForEachAsync(entries, entry => CheckAsync(entry, token), token);
        byte[]? next = entries.Length == PageStates ? entries[^1].Key.ToArray() : null;
        return new IndexCheck(entries.Length, ofEntries, next);
    }

    /// <returns>The problem if a state's entries differ from its values; otherwise null.</returns>
    private async Task<string?> CheckAsync(StateAddress state, CancellationToken token)
    {
        while (true)
        {
            (long version, TiesChange ties, string? problem) = await PlanAsync(state, token);
            if (problem is not null) return problem;

            StoreTransaction reads = Store.Transaction()
                .RequireVersion(state.RowKey, version)
                .RequireAbsent(index.MarkKey(state));
            if (await HasEntriesAsync(state, ties.Ties, reads, token)) return null;

            // A difference counts only if all rows were, at one moment, as they have been read.
            TransactionResult unchanged = await reads.CommitAsync(token);
            if (unchanged.Conflict is not { } conflict)
                return $"The entries of the state {state} differ from its values.";

            // The entries of a marked state are known to be out of date. Any other change needs another look.
            bool isMarked = conflict.Key.Span.SequenceEqual(index.MarkKey(state));
            if (isMarked) return null;
        }
    }

    /// <summary>Whether the store has exactly the expected entries of a state.</summary>
    /// <param name="reads">Gets a condition for each row that is read.</param>
    private async Task<bool> HasEntriesAsync(
        StateAddress state, StateTies expected, StoreTransaction reads, CancellationToken token)
    {
        VersionedValue? tiesRow = await reads.ReadAsync(state.TiesKey, cancellationToken: token);
        StateTies stored = tiesRow is null ? StateTies.None : StateTies.Decode(state.TiesKey, tiesRow.Value);
        byte[][] entries = EntriesIn(expected);
        bool hasAll = EntriesIn(stored).Length == entries.Length;

        byte[] start = index.Entries(rows.Service);
        foreach (byte[] entry in entries)
        {
            VersionedValue? row = await reads.ReadAsync((byte[])[.. start, .. entry], cancellationToken: token);
            bool namesState = row is not null && row.Value.Span.SequenceEqual(state.RowKey);
            if (!namesState) hasAll = false;
        }
        return hasAll;
    }

    /// <returns>The problem if an entry's state does not list it; otherwise null.</returns>
    private async Task<string?> CheckAsync(KeyValueEntry entry, CancellationToken token)
    {
        if (StateAddress.Parse(entry.Value.Span) is not { } state) return "An entry names no state.";
        byte[] key = entry.Key[index.Entries(rows.Service).Length..].ToArray();
        StoreTransaction reads = Store.Transaction().RequireValue(entry.Key, entry.Value);
        if (await ListsEntryAsync(state, key, reads, token)) return null;

        // If a row has changed since it was read, a write of the state has only come between the reads.
        TransactionResult unchanged = await reads.CommitAsync(token);
        return unchanged.Committed ? $"An entry names the state {state}, which does not have it." : null;
    }

    /// <param name="reads">Gets a condition for each row that is read.</param>
    private async Task<bool> ListsEntryAsync(
        StateAddress state, byte[] key, StoreTransaction reads, CancellationToken token)
    {
        bool exists = await reads.ReadAsync(state.RowKey, cancellationToken: token) is not null;
        if (!exists) return false;
        if (await reads.ReadAsync(state.TiesKey, cancellationToken: token) is not { } tiesRow) return false;
        return EntriesIn(StateTies.Decode(state.TiesKey, tiesRow.Value)).Any(listed => listed.SequenceEqual(key));
    }

    private byte[][] EntriesIn(StateTies ties) =>
        [.. ties.Entries.Where(entry => entry.Index == index.Id).Select(entry => entry.Key)];
}
