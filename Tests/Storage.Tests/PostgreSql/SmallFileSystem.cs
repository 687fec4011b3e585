using System.Diagnostics;
using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Storage.PostgreSql.Tests;

/// <summary>A test that is skipped if this machine cannot start a server or mount a file system.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class SmallDiskFactAttribute : ProbingFactAttribute
{
    public override string? Probe() => !PostgresServer.IsAvailable(out string reason) ? reason
        : SmallFileSystem.IsAvailable ? null : "A small file system cannot be mounted by this user.";
}

/// <summary>A small in-memory file system that fills up quickly.</summary>
internal static class SmallFileSystem
{
    public static Task MountAsync(string folder, string size) =>
        RunAsync("mount", "-t", "tmpfs", "-o", $"size={size},mode=0777", "tmpfs", folder);

    public static Task UnmountAsync(string folder) => RunAsync("umount", folder);

    /// <summary>Whether this process may mount such a file system.</summary>
    public static bool IsAvailable { get; } = TryMount();

    private static bool TryMount()
    {
        if (Environment.UserName != "root") return false;
        string folder = Directory.CreateTempSubdirectory("orleans-raft-mount-").FullName;
        try
        {
            MountAsync(folder, "1m").GetAwaiter().GetResult();
            UnmountAsync(folder).GetAwaiter().GetResult();
            return true;
        }
        catch (Exception failure) when (failure is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return false;
        }
        finally
        {
            Directory.Delete(folder);
        }
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardError = true })!;
        string errors = await process.StandardError.ReadToEndAsync();
        await process.WaitForExitAsync();
        if (process.ExitCode != 0) throw new InvalidOperationException($"{program}: {errors}");
    }
}
