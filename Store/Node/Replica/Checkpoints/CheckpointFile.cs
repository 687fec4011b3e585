using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Storage;

namespace Orleans.Raft.Node;

/// <summary>
/// The snapshot file of a state whose rows are in the engine. It only names the state's space: magic 4, version 4,
/// space 8. A file that holds a whole state is always longer.
/// </summary>
internal static class CheckpointFile
{
    private const uint Magic = 0x5043524F;
    private const int LengthBytes = 16;

    public static bool Is(SnapshotFile file) => file.LengthBytes == LengthBytes;

    public static byte[] Encode(ulong space)
    {
        var content = new ByteBuffer(LengthBytes);
        content.UInt32(Magic);
        content.UInt32(EngineFormat.Version);
        content.UInt64(space);
        return content.ToArray();
    }

    /// <returns>The space.</returns>
    /// <exception cref="InvalidDataException">The content is malformed, or of an unknown version.</exception>
    public static ulong Decode(ReadOnlySpan<byte> content)
    {
        var reader = new ByteReader(content);
        if (!reader.TryUInt32(out uint magic) || magic != Magic || !reader.TryUInt32(out uint version)
            || !reader.TryUInt64(out ulong space) || !reader.IsAtEnd)
            throw new InvalidDataException("The checkpoint's file is malformed. Check the disk, and replace this node.");
        return version == EngineFormat.Version ? space : throw new InvalidDataException(
            $"The checkpoint has version {version}; this program understands {EngineFormat.Version} only. "
            + "Start a program of the version that wrote it.");
    }

    public static async Task<SnapshotFile> WriteAsync(IReplicaStorage storage, EntryId last, ulong space)
    {
        await using ISnapshotWriter writer = await storage.CreateSnapshotAsync(last);
        await writer.WriteAsync(Encode(space));
        return await writer.FinishAsync();
    }

    /// <returns>The space.</returns>
    public static async Task<ulong> ReadAsync(IReplicaStorage storage, SnapshotFile file, FaultPoints faults)
    {
        var content = new ByteBuffer(LengthBytes);
        await SnapshotFiles.ReadAsync(storage, file, faults, (piece, _) =>
        {
            content.Bytes(piece.Span);
            return Task.CompletedTask;
        });
        return Decode(content.Written);
    }
}
