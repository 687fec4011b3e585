namespace Orleans.Raft.Shell;

/// <summary>The alternate screen of this process's terminal. The keys q, Escape and Ctrl-C leave it.</summary>
internal sealed class ConsoleScreen : IScreen
{
    // Switches to the alternate screen, hides the cursor, and turns off line wrapping.
    private const string Enter = "\e[?1049h\e[?25l\e[?7l";
    private const string Leave = "\e[?7h\e[?25h\e[?1049l";

    private static readonly TimeSpan s_keyPeriod = TimeSpan.FromMilliseconds(50);

    private readonly ConsoleTerminal _terminal = new();

    public ConsoleScreen()
    {
        _terminal.SetEditing(true);
        _terminal.Write(Enter);
    }

    public int Height => Console.WindowHeight > 0 ? Console.WindowHeight : 24;

    public void Draw(IReadOnlyList<string> lines)
    {
        // The last column stays free, because erasing the rest of the line would also erase that column.
        int columns = _terminal.Width - 1;
        IEnumerable<string> shown = lines.Take(Height).Select(line => ScreenText.Fit(line, columns));
        _terminal.Write($"\e[H{string.Join("\e[K\r\n", shown)}\e[J");
    }

    public async Task WaitForQuitAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            // A blocking read cannot be cancelled, and would take the first key of the next command.
            while (Console.KeyAvailable)
                if (_terminal.ReadKey().KeyChar is 'q' or 'Q' or '\e' or '\u0003') return;
            await Task.Delay(s_keyPeriod, cancellationToken);
        }
    }

    public void Dispose()
    {
        _terminal.Write(Leave);
        _terminal.SetEditing(false);
    }
}
