namespace Orleans.Raft.Extensions;

/// <summary>
/// The ties of the states that this silo has written last, so that their next writes need not read them. They are only
/// a guess, so a plan that is made from them requires that their row still has those bytes. Thread-safe.
/// </summary>
internal sealed class RecentTies
{
    private const int MostBytes = 1024;

    private readonly Entry?[] _byBucket = new Entry?[StateKind.Buckets];

    /// <summary>Returns a guess only once, so that the attempt after a wrong one reads the row.</summary>
    /// <returns>Null unless this silo has written that version of the state.</returns>
    public TiesChange? Take(StateAddress address, long version)
    {
        ref Entry? place = ref _byBucket[address.Bucket];
        if (place is not { } known || known.Version != version || known.Key != address.Key || known.Kind != address.Kind)
            return null;
        place = null;
        return known.Row is { } row ? new TiesChange(address, row, version: null) : new(address, row: null, version: 0);
    }

    /// <param name="row">Null if the state has no ties.</param>
    public void Remember(StateAddress address, long version, byte[]? row)
    {
        if (row is not { Length: > MostBytes }) _byBucket[address.Bucket] = new Entry(address.Kind, address.Key, version, row);
    }

    private sealed record Entry(StateKind Kind, string Key, long Version, byte[]? Row);
}
