using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>What a data directory does differently on Windows.</summary>
[SupportedOSPlatform("windows")]
public sealed class WindowsTests : IDisposable
{
    private readonly string _scratch = Directory.CreateTempSubdirectory("orleans-raft-windows-").FullName;

    public void Dispose() => Directory.Delete(_scratch, recursive: true);

    [WindowsFact]
    public async Task Other_users_have_no_access_to_new_files_and_directories()
    {
        string data = Path.Combine(_scratch, "data"), file = Path.Combine(_scratch, "file");
        await using var disk = new LocalDisk(data);
        await disk.CreateDirectoryAsync("");
        OwnerOnly.CreateFile(file);
        using WindowsIdentity own = WindowsIdentity.GetCurrent();
        HashSet<string> allowed = [own.User!.Value, own.Owner!.Value, "S-1-3-4", "S-1-5-18", "S-1-5-32-544"];
        Assert.All<FileSystemSecurity>([new DirectoryInfo(data).GetAccessControl(), new FileInfo(file).GetAccessControl()], security =>
            Assert.Subset(allowed, security.GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier))
                .Cast<AuthorizationRule>().Select(rule => rule.IdentityReference.Value).ToHashSet()));
    }

    [WindowsFact]
    public async Task No_directory_is_created_where_a_service_starts()
    {
        string data = Path.Combine(Environment.SystemDirectory, Path.GetFileName(_scratch));
        await using var disk = new LocalDisk(Path.Combine(data, "store"));
        Assert.Contains("a full path", (await Assert.ThrowsAsync<DiskException>(async () => await disk.CreateDirectoryAsync(""))).Message);
        Assert.False(Directory.Exists(data));
    }

    [WindowsFact]
    public void A_path_that_does_not_begin_with_a_drive_has_free_space() =>
        Assert.Equal(new DriveInfo(_scratch).TotalSize, FreeSpace.Of($@"\\?\{_scratch}")?.TotalBytes);

    [WindowsFact]
    public void The_lock_waits_for_a_reader_but_not_for_another_store()
    {
        string path = Path.Combine(_scratch, "lock");
        OwnerOnly.CreateFile(path);
        using FileStream reader = File.OpenRead(path);
        int attempts = 0;
        using IDisposable held = Lock();
        Assert.Throws<IOException>(Lock);
        Assert.Equal(4, attempts);

        IDisposable Lock() => BusyFiles.OfLock(path).Run(() =>
        {
            if (++attempts == 3) reader.Dispose();
            return File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.None);
        });
    }
}
