using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Orleans.Raft.Grains;

/// <summary>Ends this process without the runtime's help.</summary>
internal static partial class ProcessExit
{
    private const int ExitCode = 1;

    /// <summary>Uses a thread of its own, because the thread pool may be blocked.</summary>
    public static void Schedule(TimeSpan delay) => new Thread(() =>
    {
        Thread.Sleep(delay);
        // Orleans breaks into a debugger first, and the developer needs time there.
        if (!Debugger.IsAttached) Exit();
    })
    { IsBackground = true, Name = "raft-exit" }.Start();

    private static void Exit()
    {
        // Process 1 of a container cannot kill itself with a signal, and exit handlers could hang too.
        if (OperatingSystem.IsWindows()) Process.GetCurrentProcess().Kill();
        else ExitWithoutHandlers(ExitCode);
    }

    [LibraryImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial void ExitWithoutHandlers(int status);
}
