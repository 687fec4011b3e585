namespace Orleans.Raft.Shell;

/// <summary>How a shell behaves.</summary>
internal sealed class ShellOptions
{
    /// <summary>Shown before each line on a terminal. Default <c>raft&gt; </c>.</summary>
    public string Prompt { get; init; } = "raft> ";

    /// <summary>The longest line of input, in bytes: at least 1 KiB. Default 32 MiB, which holds a full batch even if
    /// every byte is escaped.</summary>
    public int LineMaxBytes { get; init; } = 32 * 1024 * 1024;

    /// <summary>How long to wait for the cluster's status. Default 5 s.</summary>
    public TimeSpan StatusTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait until a node is killed, started, isolated or healed. Default 30 s, because a node that
    /// starts reads its log.</summary>
    public TimeSpan FaultTimeout { get; init; } = TimeSpan.FromSeconds(30);

    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// Receives diagnostics and the details of failures, separately from the commands' output. Default standard error.
    /// </summary>
    public TextWriter Log { get; init; } = Console.Error;

    /// <summary>Returns one sentence per invalid setting; empty if all settings are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (LineMaxBytes < 1024) problems.Add($"LineMaxBytes is {LineMaxBytes}, must be at least 1024.");
        if (LineMaxBytes > Array.MaxLength / 2) problems.Add(
            $"LineMaxBytes is {LineMaxBytes}, must be at most {Array.MaxLength / 2}.");
        if (StatusTimeout <= TimeSpan.Zero) problems.Add($"StatusTimeout is {StatusTimeout}, must be above 0.");
        if (FaultTimeout <= TimeSpan.Zero) problems.Add($"FaultTimeout is {FaultTimeout}, must be above 0.");
        return problems;
    }
}
