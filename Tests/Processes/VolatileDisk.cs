using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Processes;

/// <summary>
/// An ext4 file system in a file, whose power can be cut: it then loses everything that was not flushed. Only root can
/// mount it.
/// </summary>
public sealed class VolatileDisk : IDisposable
{
    // EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, from linux/ext4.h.
    private const nuint Shutdown = 0x8004587D;
    private const uint FlushNothing = 2;

    // The long commit interval keeps the file system from flushing by itself.
    private const string Mount =
        "{ [ -e \"$2\" ] || mkfs.ext4 -q \"$2\" 1G >&2; } && mount -o loop,commit=600 \"$2\" \"$1\"";

    private readonly MountHolder _holder;

    private VolatileDisk(MountHolder holder) => _holder = holder;

    /// <summary>A command prefix that runs a program inside the disk's namespace.</summary>
    public IReadOnlyList<string> Entrance => ["nsenter", "--target", _holder.Id, "--mount"];

    /// <summary>The mounted directory as seen from outside.</summary>
    public string Outside => _holder.Outside;

    /// <summary>Mounts a new disk over an empty directory; null if that is not permitted here.</summary>
    /// <param name="reason">Why the disk could not be mounted.</param>
    public static VolatileDisk? TryMount(string directory, out string? reason) =>
        MountHolder.TryStart(["--mount"], Mount, directory, $"{directory}.ext4", out reason) is { } holder
            ? new VolatileDisk(holder)
            : null;

    /// <summary>Drops all that was not flushed, and mounts the rest again. Kill the disk's users first.</summary>
    public void CutPower()
    {
        // This folder exists only on the mounted disk, so the call cannot stop the file system below it.
        int folder = Open(Path.Combine(Outside, "lost+found"), flags: 0);
        if (folder < 0) throw new Win32Exception();
        int error = Control(folder, Shutdown, FlushNothing) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = Close(folder);
        if (error != 0) throw new Win32Exception(error);
        _holder.MountAgain();
    }

    public void Dispose() => _holder.Dispose();

    [DllImport("libc", EntryPoint = "open", SetLastError = true, BestFitMapping = false)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static extern int Control(int file, nuint request, in uint argument);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int file);
}
