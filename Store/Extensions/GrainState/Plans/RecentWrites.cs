namespace Orleans.Raft.Extensions;

/// <summary>What this silo's latest writes have stored, so that the next writes of those states need not read it. Thread-safe.</summary>
internal sealed class RecentWrites
{
    private const int MostTiesBytes = 1024;
    private const int MostHeadBytes = 4096;

    private readonly RecentWrite?[] _byBucket = new RecentWrite?[StateKind.Buckets];

    /// <summary>Returns a write only once, so that the attempt after a wrong guess reads the rows.</summary>
    /// <returns>Null unless this silo has written that version of the state.</returns>
    public RecentWrite? Take(StateAddress address, long version)
    {
        ref RecentWrite? place = ref _byBucket[address.Bucket];
        if (place is not { } known || known.Version != version || known.Key != address.Key || known.Kind != address.Kind)
            return null;
        place = null;
        return known;
    }

    /// <param name="ties">Null if the state has none.</param>
    /// <param name="head">Null if the next write will not need it.</param>
    public void Remember(StateAddress address, long version, byte[]? ties, byte[]? head)
    {
        if (ties is not { Length: > MostTiesBytes })
            _byBucket[address.Bucket] = new(address.Kind, address.Key, version, ties, head?.Length <= MostHeadBytes ? head : null);
    }
}

/// <param name="Head">The state's row; null if it was not remembered.</param>
internal sealed record RecentWrite(StateKind Kind, string Key, long Version, byte[]? Ties, byte[]? Head)
{
    /// <summary>A build may have changed the ties since, so a plan from this guess requires that their row has those bytes.</summary>
    public TiesChange GuessTies(StateAddress address) =>
        Ties is { } row ? new TiesChange(address, row, version: null) : new(address, row: null, version: 0);
}
