using System.Text.RegularExpressions;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>
/// Remembers across a restart which ranges wait for compaction. Each is the name of an empty file, which needs no room
/// on a full disk. RocksDB ignores such files. No row depends on them, so they are not flushed.
/// </summary>
internal sealed partial class ReclaimNotes(string directory)
{
    /// <summary>Two bounds of this length fit into a file's name.</summary>
    private const int MostBytes = 48;

    /// <summary>A range that holds the given one, and that a note can name.</summary>
    public static (byte[] Start, byte[] End) Widen(byte[] start, byte[] end) => (
        start[..Math.Min(start.Length, MostBytes)],
        end.Length <= MostBytes ? end : KeyRange.Prefix(end.AsMemory(0, MostBytes)).End.ToArray());

    public IEnumerable<(byte[] Start, byte[] End)> ReadAll() => Directory.GetFiles(directory, "reclaim-*")
        .Select(path => Name().Match(Path.GetFileName(path))).Where(name => name.Success)
        .Select(name => (Convert.FromHexString(name.Groups[1].Value), Convert.FromHexString(name.Groups[2].Value)));

    /// <summary>Creates or deletes a range's note; false if the disk refused.</summary>
    public bool TrySet(byte[] start, byte[] end, bool isWaiting)
    {
        string path = Path.Combine(directory, $"reclaim-{Convert.ToHexString(start)}-{Convert.ToHexString(end)}");
        try
        {
            if (isWaiting) File.WriteAllBytes(path, []);
            else File.Delete(path);
            return true;
        }
        // The range is compacted all the same, and a broken disk fails the engine's next write.
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    [GeneratedRegex(@"\Areclaim-((?:[0-9A-F]{2})+)-((?:[0-9A-F]{2})+)\z")]
    private static partial Regex Name();
}
