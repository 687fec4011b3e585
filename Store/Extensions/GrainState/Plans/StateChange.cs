namespace Orleans.Raft.Extensions;

/// <summary>What a silo's rules say about one value of a state.</summary>
/// <param name="Values">For each index that the silo knows, the state's encoded values.</param>
internal sealed record StateFacts(IReadOnlyDictionary<IndexShape, byte[][]> Values)
{
    public static readonly StateFacts None = new(new Dictionary<IndexShape, byte[][]>());

    /// <summary>Whether states of this class can have a deadline.</summary>
    public bool MayExpire { get; init; }

    public TimeSpan? TimeToLive { get; init; }

    /// <summary>The values in unique indexes.</summary>
    public IEnumerable<byte[]> Claims => Values.Where(index => index.Key.IsUnique).SelectMany(index => index.Value);
}

/// <summary>A write of a state.</summary>
/// <param name="Value">Null clears the state.</param>
internal sealed record StateChange(ReadOnlyMemory<byte>? Value, StateFacts Facts)
{
    /// <summary>Whether an empty row stays when the state is cleared or expires.</summary>
    public bool KeepsRow { get; init; }

    /// <summary>Whether a clear does more than remove the state. After a lost answer, only a row shows that.</summary>
    public bool NeedsProof { get => field || Events is not null; init; }

    /// <summary>How long an empty row stays after a clear that would delete the row; null for not at all.</summary>
    public TimeSpan? EmptyRowLife { get => field ?? (NeedsProof ? TimeSpan.FromMinutes(10) : null); init; }

    /// <summary>Whether the row goes, at once or after <see cref="EmptyRowLife"/>.</summary>
    public bool Deletes => Value is null && !KeepsRow;

    /// <summary>Whether the state is cleared because its time has passed.</summary>
    public bool IsExpiry { get; init; }

    /// <summary>Must differ from that of every other write; null for a random one.</summary>
    public long? Stamp { get; init; }

    public bool UseReserve { get; init; }

    /// <summary>Whether another provider has had this value, so that it may be the duplicate of another.</summary>
    public bool IsImport { get; init; }

    /// <summary>Finds the facts of a stored value.</summary>
    public Func<ReadOnlyMemory<byte>, StateFacts>? FactsOf { get; init; }

    /// <summary>Events that are stored with the state.</summary>
    public IStagedEvents? Events { get; init; }

    /// <summary>Further conditions and writes, which come last. If such a condition fails, it is the result's refusal.
    /// </summary>
    public WritePlan? Also { get; init; }
}

/// <summary>A change of one state, to be made if the state still has the expected version.</summary>
internal sealed record StateWrite(StateAddress Address, RecordVersion Expected, StateChange Change)
{
    /// <summary>Whether the store has refused a patch of this write's commit.</summary>
    public bool MustBeWhole { get; init; }

    public static CommitContent ContentOf(StateWrite[] commit) =>
        new(commit.Select(write => (write.Address.RowKey, write.Change.Value, write.Change.Facts.Claims)));
}

/// <summary>Another state has a value of a unique index.</summary>
internal sealed class TakenValueException(string index, StateAddress state, StateAddress owner)
    : InvalidOperationException($"The state {state} has the same value in the unique index '{index}' as {owner}.")
{
    public string Index => index;
}
