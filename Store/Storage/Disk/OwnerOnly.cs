using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;

namespace Orleans.Raft.Storage;

/// <summary>
/// Creates files and directories that only their owner can access, and on Windows also the system and its administrators.
/// Existing files and directories keep their permissions.
/// </summary>
internal static class OwnerOnly
{
    private const UnixFileMode ReadAndWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode ReadWriteAndEnter = ReadAndWrite | UnixFileMode.UserExecute;

    /// <summary>Creates an empty file, or truncates an existing one.</summary>
    public static void CreateFile(string path) => Create(path, FileMode.Create);

    /// <summary>Creates an empty file if the file does not exist.</summary>
    public static void EnsureFile(string path)
    {
        if (!File.Exists(path)) Create(path, FileMode.OpenOrCreate);
    }

    /// <summary>Makes a directory. On Windows, the files that RocksDB creates in it inherit its permissions.</summary>
    public static void CreateDirectory(string path)
    {
        if (OperatingSystem.IsWindows()) new DirectoryInfo(path).Create(Restrict(new DirectorySecurity(), inheritance: "OICI"));
        else Directory.CreateDirectory(path, ReadWriteAndEnter);
    }

    /// <summary>Opens a file for writing. A new file has its permissions from the start, so no other user can open it first.</summary>
    public static FileStream Open(string path, FileStreamOptions options)
    {
        if (OperatingSystem.IsWindows())
        {
            return new FileInfo(path).Create(options.Mode, FileSystemRights.Read | FileSystemRights.Write, options.Share,
                Math.Max(options.BufferSize, 1), options.Options, Restrict(new FileSecurity(), inheritance: ""));
        }
        options.UnixCreateMode = ReadAndWrite;
        return new FileStream(path, options);
    }

    /// <summary>Gives a new file the permissions of the file that it will replace.</summary>
    [SupportedOSPlatform("windows")]
    public static void CopyPermissions(string from, string to)
    {
        var security = new FileSecurity();
        security.SetSecurityDescriptorBinaryForm(
            new FileSecurity(from, AccessControlSections.Access).GetSecurityDescriptorBinaryForm(), AccessControlSections.Access);
        new FileInfo(to).SetAccessControl(security);
    }

    private static void Create(string path, FileMode mode) => Open(path,
        new() { Mode = mode, Access = FileAccess.ReadWrite, Share = FileShare.ReadWrite | FileShare.Delete, BufferSize = 0 }).Dispose();

    /// <summary>Replaces the inherited permissions with full access for four accounts.</summary>
    [SupportedOSPlatform("windows")]
    private static T Restrict<T>(T security, string inheritance) where T : FileSystemSecurity
    {
        // A file server knows a service under another account than its own machine does, but makes that account the owner.
        const string Owner = "S-1-3-4", LocalSystem = "SY", Administrators = "BA";
        using WindowsIdentity own = WindowsIdentity.GetCurrent();
        string[] accounts = [own.User!.Value, Owner, LocalSystem, Administrators];
        security.SetSecurityDescriptorSddlForm(
            $"D:P{string.Concat(accounts.Select(account => $"(A;{inheritance};FA;;;{account})"))}", AccessControlSections.Access);
        return security;
    }
}
