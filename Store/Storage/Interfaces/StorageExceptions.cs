namespace Orleans.Raft.Storage;

/// <summary>
/// The replica was opened again or removed, or its storage was closed: this handle can no longer be used.
/// </summary>
public sealed class FencedException(string message) : InvalidOperationException(message);

/// <summary>The replica was removed from this node, or another replica of its group has its state here. Nothing was
/// changed.</summary>
public sealed class ReplicaRefusedException(string message) : InvalidOperationException(message);

/// <summary>
/// Stored data is damaged. The message says where, and what to do. Nothing is ever repaired silently.
/// </summary>
public sealed class CorruptionException(string path, long offsetBytes, string message) : IOException(message)
{
    public string Path { get; } = path;

    public long OffsetBytes { get; } = offsetBytes;
}

/// <summary>
/// A file's format is too new for this program. The message gives the found and the supported version.
/// </summary>
public sealed class UnsupportedFileVersionException(string path, int found, int understood) : IOException(
    $"{path} has file version {found}; this program understands up to {understood}. Start it with a program at least "
    + "as new as the one that wrote it.")
{
    public int Found { get; } = found;

    public int Understood { get; } = understood;
}

/// <summary>
/// A file's format is too old for this program. The message gives the found and the oldest supported version.
/// </summary>
public sealed class OutdatedFileVersionException(string path, int found, int oldest) : IOException(
    $"{path} has file version {found}; this program needs at least version {oldest}. Nothing was changed. Export the "
    + "data with the program that wrote it, start this one with empty data directories, and import it there.")
{
    public int Found { get; } = found;

    public int Oldest { get; } = oldest;
}
