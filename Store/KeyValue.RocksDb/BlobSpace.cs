namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>How much a database's files hold.</summary>
/// <param name="SortedBytes">The sorted files, which hold the keys, the small values and the pointers to blobs.</param>
/// <param name="GarbageBytes">The blobs whose pointers a compaction has dropped.</param>
/// <param name="FreeBytes">The free space on the disk.</param>
internal readonly record struct BlobSpace(long SortedBytes, long BlobBytes, long GarbageBytes, long FreeBytes)
{
    /// <summary>The blobs that seem to be in use. Some may be replaced by rows that no compaction has merged yet.
    /// </summary>
    public long ReferencedBytes => BlobBytes - GarbageBytes;
}
