using System.Runtime.InteropServices;

namespace Orleans.Raft.Shell;

/// <summary>Facts about a file that .NET does not expose: whether it is an ordinary file, and who owns it.</summary>
/// <param name="IsOrdinary">Whether it is neither a directory, a pipe, a device nor a socket.</param>
internal readonly partial record struct UnixFile(bool IsOrdinary, uint User, uint Group)
{
    private const int CurrentDirectory = -100;
    private const uint BasicFields = 0x7ff;
    private const int TypeBits = 0xF000;
    private const int OrdinaryFile = 0x8000;

    /// <summary>Reads the status of a file. It follows links.</summary>
    /// <returns>Null if there is no such file, or if this system cannot tell.</returns>
    public static UnixFile? Of(string path)
    {
        if (!OperatingSystem.IsLinux()) return null;
        try
        {
            return statx(CurrentDirectory, path, flags: 0, BasicFields, out Status status) == 0
                ? new UnixFile((status.Mode & TypeBits) == OrdinaryFile, status.User, status.Group)
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            return null; // An old libc.
        }
    }

    /// <summary>The path of a directory with all symbolic links resolved.</summary>
    public static string PlaceOf(string directory)
    {
        if (OperatingSystem.IsWindows()) return directory;
        nint place = realpath(directory, 0);
        if (place == 0) return directory;
        try
        {
            return Marshal.PtrToStringUTF8(place)!;
        }
        finally
        {
            free(place);
        }
    }

    /// <summary>Gives another file the same owner. Only root can do that; for other users it has no effect.</summary>
    public void GiveToOwner(string path) => _ = chown(path, User, Group);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int statx(int directory, string path, int flags, uint mask, out Status status);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int chown(string path, uint user, uint group);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint realpath(string path, nint buffer);

    [LibraryImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial void free(nint memory);

    /// <summary>Linux's <c>struct statx</c>, whose layout is the same on all architectures.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(20)]
        public uint User;

        [FieldOffset(24)]
        public uint Group;

        [FieldOffset(28)]
        public ushort Mode;
    }
}
