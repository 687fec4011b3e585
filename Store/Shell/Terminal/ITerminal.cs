namespace Orleans.Raft.Shell;

/// <summary>Reads keys and writes text.</summary>
internal interface ITerminal
{
    /// <summary>The terminal's width in columns.</summary>
    int Width { get; }

    ConsoleKeyInfo ReadKey();

    void Write(string text);

    /// <summary>Turns line editing on or off. While it is on, Ctrl-C is read as a key instead of a signal.</summary>
    void SetEditing(bool editing);
}

/// <summary>The console of this process.</summary>
internal sealed class ConsoleTerminal : ITerminal
{
    /// <summary>Whether the terminal can move the cursor.</summary>
    public static bool CanEdit
    {
        get
        {
            string? kind = Environment.GetEnvironmentVariable("TERM");
            return OperatingSystem.IsWindows() ? kind != "dumb" : !string.IsNullOrEmpty(kind) && kind != "dumb";
        }
    }

    public int Width => Console.WindowWidth > 0 ? Console.WindowWidth : 80;

    public ConsoleKeyInfo ReadKey() => Console.ReadKey(intercept: true);

    public void Write(string text)
    {
        Console.Out.Write(text);
        Console.Out.Flush();
    }

    public void SetEditing(bool editing) => Console.TreatControlCAsInput = editing;
}
