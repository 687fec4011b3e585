namespace Orleans.Raft.Shell;

/// <summary>Reads the lines that a user types.</summary>
internal interface ILineSource
{
    /// <summary>Waits for a line; null when there will be no more.</summary>
    string? ReadLine(string prompt);
}

/// <summary>Reads lines on a terminal that cannot move the cursor. The terminal itself edits the line, and there is no
/// history.</summary>
internal sealed class DumbLineSource : ILineSource
{
    public string? ReadLine(string prompt)
    {
        Console.Write(prompt);
        return Console.In.ReadLine();
    }
}
