using System.Runtime.InteropServices;

namespace Orleans.Raft.Backups;

/// <summary>
/// Gives a file a name that no other file has, in one step. On Unix, <see cref="File.Move(string, string)"/> first looks and
/// then renames, so two callers can both succeed.
/// </summary>
internal static partial class NewName
{
    private const int Exists = 17, CurrentDirectory = -100, NoReplace = 1;

    /// <summary>Returns false if the name is taken. The file may keep its old name too.</summary>
    public static bool TryGive(string file, string name)
    {
        if (OperatingSystem.IsWindows()) return TryMove(file, name);
        if (Link(file, name) == 0) return true;
        int error = Marshal.GetLastPInvokeError();
        // EPERM, EACCES, EXDEV, EINVAL, EMLINK, ENOSYS, and ENOTSUP or EOPNOTSUPP.
        bool isUnsupported = error is 1 or 13 or 18 or 22 or 31 or 38 or 45 or 95 or 102;
        // NFS has only the first call, and SMB often only the second.
        if (error != Exists && OperatingSystem.IsLinux() && HasRename())
        {
            if (Rename(CurrentDirectory, file, CurrentDirectory, name, NoReplace) == 0) return true;
            error = Marshal.GetLastPInvokeError();
            isUnsupported &= error is 1 or 22 or 38 or 95;
        }
        return error == Exists ? false : throw new IOException($"'{name}' cannot be created: {Marshal.GetPInvokeErrorMessage(error)}.",
            isUnsupported ? new NotSupportedException("The file system has neither hard links nor a rename that does not replace.") : null);
    }

    private static bool TryMove(string file, string name)
    {
        try
        {
            File.Move(file, name);
            return true;
        }
        catch (IOException) when (File.Exists(name))
        {
            return false;
        }
    }

    private static bool HasRename() => NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "renameat2", out _);

    [LibraryImport("libc", EntryPoint = "link", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Link(string file, string name);

    [LibraryImport("libc", EntryPoint = "renameat2", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Rename(int fileDirectory, string file, int nameDirectory, string name, int flags);
}
