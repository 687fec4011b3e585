using System.Globalization;

namespace Orleans.Raft.Processes;

/// <summary>
/// A small disk in memory. It needs no privilege where user namespaces are allowed.
/// </summary>
public sealed class SmallDisk : IDisposable
{
    private const int ChunkBytes = 256 << 10;
    private const string Ballast = "ballast";
    private const string Mount = "mount -t tmpfs -o size=$2,mode=700 tmpfs \"$1\"";

    private readonly MountHolder _holder;

    private SmallDisk(MountHolder holder) => _holder = holder;

    /// <summary>A command prefix that runs a program inside the disk's namespace.</summary>
    public IReadOnlyList<string> Entrance =>
        ["nsenter", "--target", _holder.Id, "--user", "--mount", "--preserve-credentials"];

    private string Outside => _holder.Outside;

    /// <summary>Mounts a disk over an empty directory; null if that is not permitted here.</summary>
    /// <param name="reason">Why the disk could not be mounted.</param>
    public static SmallDisk? TryMount(string directory, long bytes, out string? reason) =>
        MountHolder.TryStart(["--user", "--map-root-user", "--mount"], Mount, directory,
            bytes.ToString(CultureInfo.InvariantCulture), out reason) is { } holder ? new SmallDisk(holder) : null;

    /// <summary>Makes a directory on the disk.</summary>
    public void MakeDirectory(string name) => Directory.CreateDirectory(Path.Combine(Outside, name));

    /// <summary>Fills the disk completely. Calling it again fills any space that has become free since.</summary>
    public void Fill()
    {
        byte[] chunk = new byte[ChunkBytes];
        using var ballast = new FileStream(Path.Combine(Outside, Ballast), FileMode.Append, FileAccess.Write,
            FileShare.None, bufferSize: 0);
        for (int length = chunk.Length; length > 0; length /= 2)
        {
            while (TryWrite(ballast, chunk.AsSpan(0, length)))
            {
            }
        }
    }

    /// <summary>Frees the space that <see cref="Fill"/> used.</summary>
    public void Free() => File.Delete(Path.Combine(Outside, Ballast));

    public void Dispose() => _holder.Dispose();

    private static bool TryWrite(FileStream file, ReadOnlySpan<byte> bytes)
    {
        const int NoSpace = 28; // ENOSPC
        try
        {
            file.Write(bytes);
            return true;
        }
        catch (IOException full) when (full.HResult == NoSpace)
        {
            return false;
        }
    }
}
