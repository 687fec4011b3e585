using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>Converts between snapshot files and group states, in pieces, without touching a replica.</summary>
internal static class SnapshotFiles
{
    private const int PieceBytes = 256 << 10;

    /// <summary>Reads a whole snapshot file into a new state.</summary>
    /// <param name="memory">Hears of the progress; null if the memory need not be watched.</param>
    /// <exception cref="CorruptionException">The file is not what was written.</exception>
    public static async Task<GroupState> LoadAsync(IReplicaStorage storage, SnapshotFile file, StoreLimits limits,
        FaultPoints faults, IMemoryGuard? memory = null, RowOwners? owners = null)
    {
        var rows = new MemoryRows(owners);
        try
        {
            var decoder = new GroupStateDecoder(limits, rows) { Faults = faults };
            await ReadAsync(storage, file, faults, (piece, share) =>
            {
                decoder.Add(piece.Span);
                memory?.NoteLoaded(file.Group, decoder.MemoryBytes, share);
                return Task.CompletedTask;
            });
            return decoder.Complete();
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }

    /// <summary>Reads a whole snapshot file, piece by piece.</summary>
    /// <param name="take">Gets each piece, and how much of the file has been read, from 0 to 1.</param>
    /// <exception cref="CorruptionException">The file is not what was written.</exception>
    public static async Task ReadAsync(
        IReplicaStorage storage, SnapshotFile file, FaultPoints faults, Func<ReadOnlyMemory<byte>, double, Task> take)
    {
        await using ISnapshotReader reader = await storage.OpenSnapshotAsync(file);
        byte[] piece = new byte[Math.Min(PieceBytes, file.LengthBytes)];
        uint checksum = 0;
        for (long offset = 0; offset < file.LengthBytes;)
        {
            int read = await reader.ReadAsync(offset, piece);
            if (read == 0) break;
            checksum = Crc32C.Append(checksum, piece.AsSpan(0, read));
            offset += read;
            await take(piece.AsMemory(0, read), (double)offset / file.LengthBytes);
        }
        if (checksum != file.Checksum && !faults.Has(FaultPoint.SnapshotChecksumIgnored))
            throw new CorruptionException($"snapshot {file.Group} {file.Last}", 0,
                $"The snapshot of {file.Group} at {file.Last} has checksum {checksum:x8} instead of "
                + $"{file.Checksum:x8}: the disk damaged it. "
                + "Remove this node's data directory and replace the node, or restore the file.");
    }

    /// <summary>Writes a state to a new snapshot file. The file is not recorded in the log yet.</summary>
    /// <param name="disk">Reads the rows on a worker; null if they are in memory.</param>
    /// <exception cref="DiskException">The file could not be written and was discarded.</exception>
    public static async Task<SnapshotFile> WriteAsync(
        IReplicaStorage storage, GroupStateSnapshot state, EntryId last, IRowsOnDisk? disk = null)
    {
        using var encoder = new GroupStateEncoder(state);
        byte[] piece = new byte[PieceBytes];
        await using ISnapshotWriter writer = await storage.CreateSnapshotAsync(last);
        while ((disk is null ? Fill() : await disk.RunAsync(Fill)) is > 0 and var filled)
            await writer.WriteAsync(piece.AsMemory(0, filled));
        return await writer.FinishAsync();

        int Fill() => encoder.Fill(piece);
    }
}
