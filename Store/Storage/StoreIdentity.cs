using Orleans.Raft.Core;

namespace Orleans.Raft.Storage;

/// <summary>Reads the identity file of a data directory, and creates new stores.</summary>
internal static class StoreIdentity
{
    private const int Version = 1;

    private static ReadOnlySpan<byte> Magic => "ORAFTSTO"u8;

    /// <summary>The identity of the store in a data directory; null if there is none yet.</summary>
    public static async ValueTask<StoreId?> ReadAsync(IDisk disk)
    {
        IReadOnlyList<string> names = await disk.ListAsync("");
        if (!names.Contains(DataDirectory.IdentityFile)) return null;
        await using IDiskFile file = await disk.OpenAsync(DataDirectory.IdentityFile, create: false);
        byte[] header = new byte[FileHeader.Bytes];
        int length = await file.ReadAsync(0, header);
        FileHeader.Check(DataDirectory.IdentityFile, header.AsSpan(0, length), Magic, Version, Version);
        return new StoreId(new Guid(header.AsSpan(FileHeader.OwnOffset, 16)));
    }

    /// <summary>
    /// Flushes the identity and the directories, which a killed process may have left only in the page cache.
    /// </summary>
    public static async ValueTask FlushAsync(IDisk disk)
    {
        await using (IDiskFile file = await disk.OpenAsync(DataDirectory.IdentityFile, create: false))
            await file.FlushAsync();
        await disk.FlushDirectoryAsync("");
        await disk.FlushDirectoryAsync(DataDirectory.SnapshotDirectory);
    }

    /// <summary>
    /// Makes a new store. The identity is written last, when a first segment with a first batch is durable. So a
    /// directory with an identity but without a log has lost its log, and is refused.
    /// </summary>
    public static async ValueTask CreateAsync(IDisk disk, StoreId store, int segmentBytes)
    {
        await RemoveUnfinishedCreationAsync(disk);
        await disk.CreateDirectoryAsync(DataDirectory.LogDirectory);
        await disk.CreateDirectoryAsync(DataDirectory.SnapshotDirectory);
        await SegmentSupply.CreateFirstAsync(disk, store, segmentBytes);
        byte[] header = new byte[FileHeader.Bytes];
        store.Value.TryWriteBytes(header.AsSpan(FileHeader.OwnOffset));
        FileHeader.Seal(header, Magic, Version);
        const string temporary = DataDirectory.IdentityFile + DataDirectory.TemporarySuffix;
        await using (IDiskFile file = await disk.OpenAsync(temporary, create: true))
            await file.WriteAndFlushAsync(0, header);
        await disk.FlushDirectoryAsync(""); // The directories must be durable before the identity is.
        await disk.RenameAsync(temporary, DataDirectory.IdentityFile);
        await disk.FlushDirectoryAsync("");
    }

    private static async ValueTask RemoveUnfinishedCreationAsync(IDisk disk)
    {
        IReadOnlyList<string> logs = await DataDirectory.ListAsync(disk, DataDirectory.LogDirectory);
        IReadOnlyList<string> snapshots = await DataDirectory.ListAsync(disk, DataDirectory.SnapshotDirectory);
        string first = Path.GetFileName(LogSegment.PathOf(1));
        string? stray = logs.FirstOrDefault(name => name != first && name != first + DataDirectory.TemporarySuffix);
        if (snapshots.Count > 0 || stray is not null || await SegmentSupply.IsInUseAsync(disk, 1))
        {
            throw new CorruptionException(DataDirectory.IdentityFile, 0,
                $"{disk.Description} has a log or snapshots, but its identity, the file '{DataDirectory.IdentityFile}', is "
                + "missing. Nothing was changed. Restore that file; if it is lost, empty the "
                + "directory and replace this node.");
        }
        foreach (string name in logs) await disk.DeleteAsync($"{DataDirectory.LogDirectory}/{name}");
    }
}
