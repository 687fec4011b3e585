namespace Orleans.Raft.Shell;

/// <summary>Asks a person a question whose answer is no unless they type yes.</summary>
internal static class Confirmation
{
    /// <remarks>Ctrl-C is read as a key. A line's read cannot be cancelled, and would take the next command.</remarks>
    public static bool Ask(ITerminal terminal, string question)
    {
        terminal.SetEditing(true);
        try
        {
            terminal.Write($"{ScreenText.Escape(question)} [y/N] ");
            string answer = "";
            while (terminal.ReadKey() is { Key: not ConsoleKey.Enter } key)
            {
                if (key.Key == ConsoleKey.Backspace)
                {
                    if (answer.Length == 0) continue;
                    answer = answer[..^1];
                    terminal.Write("\b \b");
                    continue;
                }
                if (char.IsControl(key.KeyChar)) return false;
                answer += key.KeyChar;
                terminal.Write(answer[^1..]);
            }
            return answer.Trim().ToUpperInvariant() is "Y" or "YES";
        }
        finally
        {
            terminal.Write("\r\n");
            terminal.SetEditing(false);
        }
    }
}
