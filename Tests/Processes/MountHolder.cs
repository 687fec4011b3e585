using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Orleans.Raft.Processes;

/// <summary>
/// A shell that keeps a disk mounted in a namespace of its own until this process ends. The disk disappears with the
/// last process in that namespace.
/// </summary>
internal sealed class MountHolder(Process shell, string directory) : IDisposable
{
    public string Id => shell.Id.ToString(CultureInfo.InvariantCulture);

    /// <summary>The mounted directory as seen from outside.</summary>
    public string Outside => $"/proc/{Id}/root{directory}";

    /// <summary>Returns null if the mount is not permitted here.</summary>
    /// <param name="namespaces">Options of <c>unshare</c>.</param>
    /// <param name="mount">A command that mounts <paramref name="argument"/>, <c>$2</c>, over <c>$1</c>.</param>
    public static MountHolder? TryStart(
        string[] namespaces, string mount, string directory, string argument, out string? reason)
    {
        reason = null;
        if (!OperatingSystem.IsLinux())
        {
            reason = "only Linux has mount namespaces";
            return null;
        }
        string script = $"trap '' INT TERM; while {mount} && echo mounted && read _ && umount \"$1\"; do :; done";
        Process shell;
        try
        {
            shell = Process.Start(
                new ProcessStartInfo("unshare", [.. namespaces, "sh", "-c", script, "sh", directory, argument])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                })!;
        }
        catch (Win32Exception failure)
        {
            reason = $"unshare cannot be started: {failure.Message}";
            return null;
        }
        var holder = new MountHolder(shell, directory);
        reason = holder.WaitForMount();
        if (reason is null) return holder;
        holder.Dispose();
        return null;
    }

    /// <summary>Unmounts the disk and mounts it again. No process may use it meanwhile.</summary>
    public void MountAgain()
    {
        shell.StandardInput.WriteLine();
        if (WaitForMount() is { } reason)
            throw new InvalidOperationException($"{directory} cannot be mounted again: {reason}");
    }

    public void Dispose()
    {
        if (!shell.HasExited) shell.Kill();
        shell.WaitForExit();
        shell.Dispose();
    }

    /// <returns>Why the mount failed; null if it did not.</returns>
    private string? WaitForMount() => shell.StandardOutput.ReadLine() == "mounted"
        ? null
        : shell.StandardError.ReadToEnd().Trim().ReplaceLineEndings("; ");
}
