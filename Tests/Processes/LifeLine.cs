using System.Diagnostics;

namespace Orleans.Raft.Processes
{
    /// <summary>Makes a child process exit when the current process ends for any reason, including a kill.</summary>
    public static class LifeLine
    {
        /// <summary>
        /// Makes a .NET child end when its standard input closes. The runtime loads this assembly as a startup hook
        /// that watches the input. The parent must keep the input open, and the child must not read it.
        /// </summary>
        public static void Tie(ProcessStartInfo start)
        {
            start.RedirectStandardInput = true;
            start.Environment["DOTNET_STARTUP_HOOKS"] = typeof(LifeLine).Assembly.Location;
        }
    }
}

/// <summary>Runs in a child before its entry point. The runtime requires these names.</summary>
#pragma warning disable CA1050 // A startup hook has no namespace.
internal static class StartupHook
#pragma warning restore CA1050
{
    public static void Initialize() => new Thread(static () =>
    {
        using Stream input = Console.OpenStandardInput();
        while (input.ReadByte() >= 0)
        {
        }
        // The parent is gone, so nobody waits for an orderly shutdown.
        Process.GetCurrentProcess().Kill();
    })
    { IsBackground = true }.Start();
}
