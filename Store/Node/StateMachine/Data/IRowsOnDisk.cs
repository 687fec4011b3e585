using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// What rows offer if reading them may wait for a disk. A replica's turn must not wait, because it also sends the
/// heartbeats. So the replica fetches rows before it uses them, and reads whole views on a worker.
/// </summary>
internal interface IRowsOnDisk
{
    /// <summary>The estimated heap use of the changes that no checkpoint has stored yet.</summary>
    long UnsavedBytes { get; }

    /// <summary>The bytes of the rows that range deletes have removed, and whose space only a checkpoint frees.</summary>
    long RemovedBytes { get; }

    /// <summary>The time in which the node's background checks can read all its rows.</summary>
    TimeSpan ShortestCheckInterval { get; }

    IRowFetch BeginFetch();

    /// <summary>Whether <see cref="IRows.FindDue"/> needs no disk.</summary>
    bool KnowsDue(ColumnFamily family, long timeMilliseconds, int most);

    /// <summary>Reads on a worker what <see cref="KnowsDue"/> finds missing, or a part of it.</summary>
    Task PrepareDueAsync(ColumnFamily family, long timeMilliseconds, int most);

    /// <summary>Runs work that reads views on a worker.</summary>
    Task<T> RunAsync<T>(Func<T> work);

    /// <summary>Counts bytes that a background check has read, and returns how long it must pause.</summary>
    TimeSpan PauseAfterCheck(int bytes, TimeSpan now);
}

/// <summary>
/// Collects what will be read soon, and brings it into memory. This only saves time: a row that was not fetched is
/// read when it is used.
/// </summary>
internal interface IRowFetch
{
    /// <param name="needsValue">False if only <see cref="IRows.FindSummary"/> and writes will follow.</param>
    void AddKey(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue);

    /// <summary>Adds the first rows of a range, up to a number of rows or bytes.</summary>
    void AddScan(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isReverse,
        int mostRows, int mostBytes);

    /// <summary>Prepares <see cref="IRows.CutFrom"/>. The rows should not change until then.</summary>
    void AddCut(ReadOnlySpan<byte> key);

    /// <summary>Prepares the next <see cref="IRows.RemoveRange"/>. Single rows may change until then.</summary>
    void AddRemoval(ColumnFamily family, KeyRange range, int mostListed);

    /// <summary>Starts to read; null if everything is in memory already.</summary>
    Task? Start();
}
