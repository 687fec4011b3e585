using System.Runtime.CompilerServices;
using Orleans.Raft.Client;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Orleans.Tests;

/// <summary>Settings of the programs that this suite starts.</summary>
internal static class ChildRuntime
{
    /// <summary>On a busy machine, compiling the code of a first call can take longer than kv's default.</summary>
    internal const int KvTimeoutSeconds = 60;

    /// <summary>
    /// The programs run for only seconds. Recompiling their hot code costs more than it saves. A thorough run leaves it on,
    /// so that it tests the programs with the settings that are shipped.
    /// </summary>
    [ModuleInitializer]
    internal static void Configure()
    {
        Environment.SetEnvironmentVariable(KvArguments.TimeoutVariable, $"{KvTimeoutSeconds}");
        if (!Effort.IsThorough) Environment.SetEnvironmentVariable("DOTNET_TC_CallCounting", "0");
    }
}
