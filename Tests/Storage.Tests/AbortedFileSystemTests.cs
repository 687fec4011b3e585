using System.Diagnostics;
using Orleans.Raft.Core;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.Tests;

/// <summary>
/// Tests the storage on its own ext4 file system. The test aborts the journal, as the kernel does after a device error.
/// Later writes stay in memory, and only flushes report the error.
/// </summary>
[Trait(Tier.Name, Tier.All)]
public sealed class AbortedFileSystemTests
{
    [Ext4Fact]
    public async Task No_flush_of_any_file_or_directory_succeeds()
    {
        await using Ext4FileSystem system = await Ext4FileSystem.MountAsync();
        await using var disk = new LocalDisk(system.Folder);
        await disk.CreateDirectoryAsync("snapshots");
        IDiskFile[] files =
        [
            await disk.OpenAsync("1.log", create: true), await disk.OpenAsync("snapshots/1.snap", create: true),
            await disk.OpenAsync("store", create: true),
        ];
        foreach (IDiskFile file in files) await file.WriteAndFlushAsync(0, Content(8192));
        IDiskFile opened = await disk.OpenAsync("1.log", create: false);
        await system.AbortAsync();
        foreach (IDiskFile file in files) await RequireRefusedAsync(() => file.FlushAsync());
        await RequireRefusedAsync(() => opened.FlushAsync()); // The first flush of this file.
        await RequireRefusedAsync(() => disk.FlushDirectoryAsync(""));
        foreach (IDiskFile file in files.Append(opened)) await file.DisposeAsync();
    }

    [Ext4Fact]
    public async Task Acknowledged_data_is_there_after_the_next_mount()
    {
        await using Ext4FileSystem system = await Ext4FileSystem.MountAsync();
        await using (var disk = new LocalDisk(system.Folder))
        {
            await using (NodeStorage storage = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options))
                await storage.WriteFormationAsync(Content(100));
            await using NodeStorage again = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options);
            await system.AbortAsync();
            await RequireRefusedAsync(() => again.RewriteFormationAsync(Content(200)));
            Assert.NotNull(again.Failure);
        }
        await system.RemountAsync();
        await using (var disk = new LocalDisk(system.Folder))
        {
            await using NodeStorage after = await NodeStorage.OpenAsync(disk, LocalDiskTests.Options);
            Assert.Equal(Content(100), after.Formation!.Value.ToArray());
        }
    }

    private static async Task RequireRefusedAsync(Func<ValueTask> flush)
    {
        DiskException refused = await Assert.ThrowsAsync<DiskException>(async () => await flush());
        Assert.Contains("flush", refused.Message, StringComparison.Ordinal);
    }
}

/// <summary>Skipped where this process may not mount a file system.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class Ext4FactAttribute : ProbingFactAttribute
{
    public override string? Probe() => Ext4FileSystem.FindProblem();
}

/// <summary>A small ext4 file system in a file, mounted in a folder of its own until disposed.</summary>
internal sealed class Ext4FileSystem : IAsyncDisposable
{
    private readonly string _scratch = Directory.CreateTempSubdirectory("orleans-raft-ext4-").FullName;

    private string Image => Path.Combine(_scratch, "image");

    public string Folder => Path.Combine(_scratch, "mounted");

    /// <summary>Why this machine cannot mount such a file system; null if it can.</summary>
    public static string? FindProblem()
    {
        if (!OperatingSystem.IsLinux()) return "Only Linux has ext4.";
        if (Environment.UserName != "root") return "Only root may mount a file system.";
        try
        {
            MountAsync().GetAwaiter().GetResult().DisposeAsync().AsTask().GetAwaiter().GetResult();
            return null;
        }
        catch (InvalidOperationException problem)
        {
            return $"No ext4 file system can be mounted here: {problem.Message}";
        }
    }

    public static async Task<Ext4FileSystem> MountAsync()
    {
        var system = new Ext4FileSystem();
        try
        {
            Directory.CreateDirectory(system.Folder);
            await using (FileStream image = File.Create(system.Image)) image.SetLength(32 << 20);
            await RunAsync("mkfs.ext4", "-q", "-F", system.Image);
            await system.MountImageAsync();
            return system;
        }
        catch
        {
            Directory.Delete(system._scratch, recursive: true);
            throw;
        }
    }

    /// <summary>Aborts the journal.</summary>
    public Task AbortAsync() => RunAsync("mount", "-o", "remount,abort", Folder);

    /// <summary>Mounts the file system again, which loses all data that was not on the disk.</summary>
    public async Task RemountAsync()
    {
        await RunAsync("umount", Folder);
        // Another test may have made a mount namespace, which keeps the aborted file system alive. Mounting the same
        // file would return that file system again, so replace the file with a copy.
        File.Copy(Image, Image + ".copy");
        File.Move(Image + ".copy", Image, overwrite: true);
        await MountImageAsync();
    }

    public async ValueTask DisposeAsync()
    {
        // The file system is unmounted lazily, because a test that failed may have left files open there.
        await RunAsync("umount", "--lazy", Folder);
        Directory.Delete(_scratch, recursive: true);
    }

    private async Task MountImageAsync()
    {
        await RunAsync("mount", "-o", "loop", Image, Folder);
        // The store refuses a directory with files that are not its own.
        string recovered = Path.Combine(Folder, "lost+found");
        if (Directory.Exists(recovered)) Directory.Delete(recovered);
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        try
        {
            using Process process = Process.Start(
                new ProcessStartInfo(program, arguments) { RedirectStandardError = true, RedirectStandardOutput = true })!;
            Task<string> output = process.StandardOutput.ReadToEndAsync();
            string errors = await process.StandardError.ReadToEndAsync();
            await output;
            await process.WaitForExitAsync();
            if (process.ExitCode != 0) throw new InvalidOperationException($"{program}: {errors.Trim()}");
        }
        catch (System.ComponentModel.Win32Exception missing)
        {
            throw new InvalidOperationException($"{program}: {missing.Message}", missing);
        }
    }
}
