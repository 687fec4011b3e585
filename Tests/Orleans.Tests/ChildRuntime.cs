using System.Runtime.CompilerServices;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Runtime settings that the programs started by this suite inherit.</summary>
internal static class ChildRuntime
{
    /// <summary>The programs run for only seconds, so recompiling their hot code costs more than it saves.</summary>
    [ModuleInitializer]
    internal static void Configure() => Environment.SetEnvironmentVariable("DOTNET_TC_CallCounting", "0");
}
