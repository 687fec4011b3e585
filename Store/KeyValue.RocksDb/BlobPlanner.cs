namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Decides when blob files are collected, and how many. Not thread-safe.</summary>
/// <remarks>
/// RocksDB notices a replaced value only when it merges the old pointer with the new one. Pointers are so small that it
/// may see no reason to do that. So every blob that was written since the last round counts as possible garbage. While
/// the rounds keep up, the files stay below twice the data, and a value that is replaced at random is copied less than
/// once on average.
/// </remarks>
internal sealed class BlobPlanner
{
    /// <summary>A round is due when the possible garbage reaches this share of the data.</summary>
    private const double GarbageShare = 0.5;

    /// <summary>The share that is allowed instead after the data has shrunk, or while the disk is short.</summary>
    private const double TidyShare = 0.1;

    /// <summary>The share of the blob files that one round collects.</summary>
    private const double RoundShare = 0.25;

    // Less garbage than this is not worth a round.
    private const long MinGarbageBytes = 32 << 20;
    private const long MinTidiedBytes = 64 << 10;

    /// <summary>The disk guard reserves room for two merges of this size.</summary>
    private const long UsualRoundBytes = 256 << 20;

    /// <summary>Each round rewrites all sorted files, so a large database needs larger rounds.</summary>
    private const int RoundBytesPerSortedByte = 4;

    // A node refuses writes below a reserve of at most the first size, plus twice its largest group.
    private const long ReserveBytes = 1L << 30;
    private const long MaxGroupBytes = 3L << 29;

    // The bytes of the live blobs after the last round; unknown until the first measurement.
    private long _liveBytes = long.MaxValue;

    // Whether most new blobs before the last round were for new keys.
    private bool _isGrowing = true;

    // The most data since it last shrank, and how much of the blob files is left to collect for that reason.
    private long _peakDataBytes;
    private long _bytesToTidy;

    // Each failure halves the size of the rounds, because a disk quota is not in the free space.
    private int _failures;

    /// <summary>Learns from a round that has merged the sorted files, and so has found their garbage.</summary>
    public void NoteRound(BlobSpace before, BlobSpace after, long roundBytes)
    {
        long addedBytes = after.ReferencedBytes - _liveBytes;
        _isGrowing = addedBytes > (before.BlobBytes - _liveBytes) / 2;
        _liveBytes = after.ReferencedBytes;
        _bytesToTidy -= roundBytes;
        _failures = Math.Max(0, _failures - 1);
    }

    public void NoteFailure() => _failures = Math.Min(_failures + 2, 16);

    /// <summary>
    /// How many bytes of the oldest blob files the next round should collect; null if no round is due. With 0, the
    /// round only merges the sorted files, to find out how much garbage there is.
    /// </summary>
    public long? Plan(BlobSpace space)
    {
        _liveBytes = Math.Min(_liveBytes, space.ReferencedBytes);
        long dataBytes = space.SortedBytes + _liveBytes;
        NoteData(dataBytes, space);

        long reserveBytes = ReserveBytes + (2 * Math.Min(dataBytes, MaxGroupBytes));
        bool isDiskShort = space.FreeBytes < reserveBytes;
        // A further round would only take more of the disk.
        if (isDiskShort && space.HeldBytes > 0) return null;

        double allowedBytes = isDiskShort || _bytesToTidy > 0
            ? Math.Max(TidyShare * dataBytes, MinTidiedBytes)
            : Math.Max(GarbageShare * dataBytes, MinGarbageBytes);
        if (space.BlobBytes - _liveBytes <= allowedBytes)
        {
            _bytesToTidy = 0;
            return null;
        }
        // While a store is filled, its oldest files hold no garbage, and copying them would free nothing.
        bool expectsGarbage = !_isGrowing || space.GarbageBytes > allowedBytes / 2;
        return Affordable(expectsGarbage ? RoundBytes(space) : 0, space);
    }

    /// <summary>Whoever deletes much data expects its space back, which takes one pass over all blob files.</summary>
    private void NoteData(long dataBytes, BlobSpace space)
    {
        bool hasShrunk = dataBytes < (1 - TidyShare) * _peakDataBytes;
        if (hasShrunk) _bytesToTidy = space.BlobBytes;
        _peakDataBytes = hasShrunk ? dataBytes : Math.Max(_peakDataBytes, dataBytes);
    }

    private long RoundBytes(BlobSpace space)
    {
        long largest = Math.Max(UsualRoundBytes, RoundBytesPerSortedByte * space.SortedBytes);
        return Math.Clamp((long)(RoundShare * space.BlobBytes), DatabaseOptions.FileBytes, largest) >> _failures;
    }

    /// <summary>A round frees its files only at its end, so the copies of their values must fit beside them.</summary>
    private static long? Affordable(long roundBytes, BlobSpace space)
    {
        long mergedBytes = Math.Min(space.SortedBytes, UsualRoundBytes);
        long roomBytes = (space.FreeBytes / 2) - mergedBytes;
        bool hasRoomForOneFile = roomBytes >= Math.Min(space.BlobBytes, DatabaseOptions.FileBytes);
        return hasRoomForOneFile ? Math.Min(roundBytes, roomBytes) : null;
    }
}
