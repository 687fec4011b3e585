using Orleans.Raft.Node;
using Orleans.Raft.Storage;

namespace Orleans.Raft.KeyValue.RocksDb;

/// <summary>Interprets the text of a RocksDB status, which is all that the C API passes on.</summary>
internal static class RocksStatus
{
    /// <summary>Whether a write was refused, and had no effect, because flushes or compactions are behind.</summary>
    public static bool IsStall(string status) => status.EndsWith("Write stall", StringComparison.Ordinal);

    public static bool IsQuota(string status) => NamesAny(status,
        "Disk quota exceeded", "Quota exceeded", "Disc quota exceeded");

    public static bool LacksFiles(string status) => NamesAny(status,
        "Too many open files", "Too many open files in system", "No file descriptors available");

    public static IOException ToException(string status, string directory)
    {
        if (BusyFiles.IsNamedIn(status)) return Busy(DiskFailure.Io, status, directory);
        string message = $"The rows in {directory} cannot be used: {status}.";
        if (LacksFiles(status))
        {
            var shortage = new DiskException(DiskFailure.Io, directory, $"{message} Raise the limit (ulimit -n).");
            FileShortage.Mark(shortage);
            return shortage;
        }
        if (IsQuota(status) || Says("No space left on device"))
            return new DiskException(DiskFailure.Full, directory, message);
        if (status.StartsWith("Corruption", StringComparison.Ordinal) || Says("No such file or directory"))
            return EngineDamage.Found(status);
        return new DiskException(
            Says("Permission denied") ? DiskFailure.PermissionDenied : DiskFailure.Io, directory, message);

        bool Says(string text) => status.Contains(text, StringComparison.Ordinal);
    }

    /// <summary>A failure after which <see cref="BusyFiles"/> tries again.</summary>
    public static DiskException Busy(DiskFailure kind, string reason, string directory)
    {
        var busy = new DiskException(kind, directory, $"The rows in {directory} cannot be used: {reason.TrimEnd().TrimEnd('.')}. Another "
            + "program has a file open, or this account may not change it. Exclude the folder from scanners, and check its permissions. "
            + "If the node has stopped, start it again.");
        BusyFiles.Mark(busy);
        return busy;
    }

    /// <param name="errors">The texts of one error in glibc, musl and macOS.</param>
    private static bool NamesAny(string status, params ReadOnlySpan<string> errors)
    {
        foreach (string error in errors)
            if (status.Contains($": {error}", StringComparison.Ordinal)) return true;
        return false;
    }
}
