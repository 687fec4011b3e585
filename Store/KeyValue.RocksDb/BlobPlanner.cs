namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Decides when blob files are collected, and how many. Not thread-safe.</summary>
/// <remarks>
/// Garbage may reach half of the data, and a further fifth may go unnoticed. So the files stay below twice the data,
/// and a value that is replaced at random is copied less than once on average.
/// </remarks>
internal sealed class BlobPlanner
{
    private const double GarbageShare = 0.5;
    private const double UnnoticedShare = 0.2;

    /// <summary>The share of garbage that may stay after rows were deleted, or while the disk is short of space.
    /// </summary>
    private const double TidyShare = 0.1;

    /// <summary>The share of the blob files that one round collects.</summary>
    private const double RoundShare = 0.2;

    /// <summary>Less garbage than this is not worth a round, unless its space is wanted.</summary>
    private const long MinGarbageBytes = 32 << 20;
    private const long MinTidiedBytes = 64 << 10;

    /// <summary>The disk guard reserves room for two merges of this size.</summary>
    private const long UsualRoundBytes = 256 << 20;

    /// <summary>Each round rewrites all sorted files, so a large database needs larger rounds.</summary>
    private const int RoundBytesPerSortedByte = 4;

    /// <summary>The node refuses writes at about this free space.</summary>
    private const long ShortFreeBytes = 1L << 30;

    // The fewest referenced bytes since all files were last merged; unknown until the first measurement.
    private long _liveBytes = long.MaxValue;
    private bool _hasDeletions;

    /// <summary>Rows were deleted, and their user expects the space to return.</summary>
    public void NoteDeletions() => _hasDeletions = true;

    /// <summary>All files were merged, so all garbage is known.</summary>
    public void NoteRound(BlobSpace after) => _liveBytes = after.ReferencedBytes;

    /// <summary>
    /// How many bytes of the oldest blob files the next round should collect; null if no round is due. With 0, the
    /// round only merges the sorted files, to find out how much garbage there is.
    /// </summary>
    /// <param name="isQuiet">Whether nothing has been written for a while.</param>
    public long? Plan(BlobSpace space, bool isQuiet)
    {
        _liveBytes = Math.Min(_liveBytes, space.ReferencedBytes);
        long dataBytes = space.SortedBytes + _liveBytes;
        bool isTidy = space.GarbageBytes <= Math.Max(TidyShare * dataBytes, MinTidiedBytes);
        if (isTidy) _hasDeletions = false;

        bool isSpaceWanted = (_hasDeletions && isQuiet) || space.FreeBytes < ShortFreeBytes + space.GarbageBytes;
        bool hasMuchGarbage = space.GarbageBytes > Math.Max(GarbageShare * dataBytes, MinGarbageBytes);
        if (hasMuchGarbage || (isSpaceWanted && !isTidy)) return Affordable(RoundBytes(space), space);

        // Pointers are so small that RocksDB sees no reason to merge them with the rows that they replace.
        long unmergedBytes = space.ReferencedBytes - _liveBytes;
        return unmergedBytes > Math.Max(UnnoticedShare * dataBytes, MinGarbageBytes) ? Affordable(0, space) : null;
    }

    private static long RoundBytes(BlobSpace space)
    {
        long largest = Math.Max(UsualRoundBytes, RoundBytesPerSortedByte * space.SortedBytes);
        return Math.Clamp((long)(RoundShare * space.BlobBytes), DatabaseOptions.FileBytes, largest);
    }

    /// <summary>A round frees its files only at its end, so the copies of their values must fit beside them.</summary>
    private static long? Affordable(long roundBytes, BlobSpace space)
    {
        long mergedBytes = Math.Min(space.SortedBytes, UsualRoundBytes);
        long roomBytes = (space.FreeBytes / 2) - mergedBytes;
        return roomBytes < Math.Min(space.BlobBytes, DatabaseOptions.FileBytes) ? null : Math.Min(roundBytes, roomBytes);
    }
}
