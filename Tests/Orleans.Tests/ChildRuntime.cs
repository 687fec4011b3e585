using System.Runtime.CompilerServices;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runtime settings that the programs started by this suite inherit.</summary>
internal static class ChildRuntime
{
    /// <summary>
    /// The programs run for only seconds. Recompiling their hot code costs more than it saves, and so does the fresh
    /// memory that <c>./test</c> gives to long-running processes.
    /// </summary>
    [ModuleInitializer]
    internal static void Configure()
    {
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCounting", "0");
        Environment.SetEnvironmentVariable("DOTNET_GCgen0size", null);
    }
}
