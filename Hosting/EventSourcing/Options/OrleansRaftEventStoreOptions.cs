namespace Orleans.Configuration;

/// <summary>Options of one named event store. The serializer writes both events and snapshots.</summary>
public sealed class OrleansRaftEventStoreOptions : OrleansRaftStateOptions
{
    /// <summary>
    /// After how many events a grain's state is stored, so that an activation need not apply the earlier ones. 0 stores
    /// no snapshots, and loads a stored one only if its events are gone. Default 1,000.
    /// </summary>
    public int SnapshotEvery { get; set; } = 1000;

    /// <summary>How many events before the last snapshot are kept. Default null, which keeps all.</summary>
    public int? KeepEvents { get; set; }

    private protected override void AddProblems(List<string> problems)
    {
        if (SnapshotEvery < 0) problems.Add($"SnapshotEvery is {SnapshotEvery}; it must be 0 or more.");
        if (KeepEvents < 0) problems.Add($"KeepEvents is {KeepEvents}; it must be 0 or more, or not set.");
        if (KeepEvents is not null && SnapshotEvery == 0)
            problems.Add("KeepEvents needs snapshots; set SnapshotEvery.");
    }
}
