using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>Collects the changes of index entries and deadlines that go into one transaction with a state.</summary>
internal sealed class TiesChange(StateAddress address, VersionedValue? row)
{
    private readonly List<(StoredIndex Index, byte[] Key)> _claims = [];
    private readonly List<WriteOperation> _writes = [];

    public StateTies Ties { get; private set; } =
        row is null ? StateTies.None : StateTies.Decode(address.TiesKey, row.Value);

    public static async Task<TiesChange> BeginAsync(
        IKeyValueStore store, StateAddress address, CancellationToken token) =>
        new(address, await store.ReadAsync(address.TiesKey, default, token));

    /// <summary>Gives the state exactly these entries in an index, and writes only those that differ.</summary>
    public void SetEntries(StoredIndex index, IEnumerable<byte[]> entries)
    {
        byte[] start = index.Entries(address.Kind.Service);
        Dictionary<string, byte[]> wanted =
            entries.DistinctBy(Convert.ToHexString).ToDictionary(Convert.ToHexString);
        List<(long Index, byte[] Key)> kept = [];
        foreach ((long id, byte[] key) in Ties.Entries)
        {
            if (id != index.Id || wanted.Remove(Convert.ToHexString(key))) kept.Add((id, key));
            else Write([.. start, .. key], null);
        }
        foreach (byte[] key in wanted.Values)
        {
            kept.Add((index.Id, key));
            Write([.. start, .. key], address.RowKey);
            if (index.Shape.IsUnique) _claims.Add((index, [.. start, .. key]));
        }
        Ties = Ties with { Entries = [.. kept] };
    }

    /// <summary>Forgets the entries of dropped indexes, whose rows are deleted as a range.</summary>
    public void KeepOnly(StoredIndex[] indexes) => Ties = Ties with
    {
        Entries = Array.FindAll(Ties.Entries, entry => Array.Exists(indexes, index => index.Id == entry.Index)),
    };

    public void Mark(StoredIndex index) => _writes.Add(new WriteOperation(index.MarkKey(address), "1"u8.ToArray()));

    public void SetDeadline(StateDeadline? deadline)
    {
        if (Ties.Deadline?.QueuedAt != deadline?.QueuedAt)
        {
            if (Ties.Deadline is { } old) Write(StateDeadline.QueueKey(address, old.QueuedAt), null);
            if (deadline is not null) Write(StateDeadline.QueueKey(address, deadline.QueuedAt), address.RowKey);
        }
        Ties = Ties with { Deadline = deadline };
    }

    /// <summary>The unique index whose value a failed condition has claimed; null for any other condition.</summary>
    public StoredIndex? FindClaim(TransactionConflict conflict) =>
        _claims.Find(claim => conflict.Key.Span.SequenceEqual(claim.Key)).Index;

    public StoreTransaction AddTo(StoreTransaction transaction)
    {
        transaction.RequireVersion(address.TiesKey, row?.Version ?? 0);
        foreach ((_, byte[] key) in _claims) transaction.RequireAbsent(key);
        foreach (WriteOperation write in _writes)
        {
            if (write.Value is { } value) transaction.Put(write.Key, value);
            else transaction.Delete(write.Key);
        }
        if (Ties.IsEmpty) return row is null ? transaction : transaction.Delete(address.TiesKey);
        byte[] ties = Ties.Encode();
        return row?.Value.Span.SequenceEqual(ties) == true ? transaction : transaction.Put(address.TiesKey, ties);
    }

    private void Write(byte[] key, byte[]? value) => _writes.Add(new WriteOperation(key, value));
}
