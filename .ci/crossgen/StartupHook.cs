using Orleans.Raft.Crossgen;

/// <summary>
/// The runtime calls this class, by its name, before a precompiled program starts. The call loads this assembly, whose
/// image holds the generic code of all programs. While <c>.ci/train</c> runs, the call also starts a recording.
/// </summary>
internal static class StartupHook
{
    public static void Initialize()
    {
        if (Environment.GetEnvironmentVariable("ORLEANS_RAFT_PROFILES") is { } folder) RecordUntilExit(folder);
    }

    private static void RecordUntilExit(string folder)
    {
        var listener = new JitListener();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => File.WriteAllBytes(
            Path.Combine(folder, $"{Environment.ProcessId}.mibc"), MethodProfile.Encode(listener.GenericMethods()));
    }
}
