namespace Orleans.Raft.Shell;

internal sealed class HelpCommand : ShellCommand
{
    private const string WordRules = """
        Blanks separate words. '...' is literal. In "..." and in bare words \\ \" \' \t \n \xNN are escapes.
        A line that begins with # is a comment. A bare -- ends the options; a quoted word is never one.
        Keys are 1 byte to 4 KiB, values up to 1 MiB, of any bytes.
        Output escapes backslash, control characters and bytes that are not UTF-8. To type a printed key back,
        put "..." around it if it has blanks, and a backslash before each quote in it.
        CF is default, lock or write. Errors print as ERR <code>: <what, where, what to do>.
        Every command takes --help, and --json to print its result or error as JSON. Tab completes words.
        """;

    public override string Name => "help";

    public override string Usage => "help [COMMAND]";

    public override string Summary => "Explains the commands, or one of them.";

    public override (int Min, int Max) ArgumentCount => (0, 1);

    public override Choices ChoicesAfter(IReadOnlyList<Word> arguments) =>
        arguments.Count == 0 ? Choices.Of([.. CommandTable.Names]) : Choices.None;

    public override Task ExecuteAsync(ShellContext context, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        Print(context.Output, arguments);
        return Task.CompletedTask;
    }

    public static void Print(ShellOutput output, CommandArguments arguments)
    {
        if (arguments.Count == 1) Explain(output, CommandTable.Find(arguments[0]));
        else if (output.Json is { } json) json.List("commands", CommandTable.All, command => Explain(output, command));
        else if (output is TerminalOutput) PrintLines(output, $"{List(isEmbedded: true, hasHeadings: true)}\n\nWords:\n{WordRules}");
        else
        {
            foreach (ShellCommand command in CommandTable.All)
                PrintLines(output, $"{command.Usage}\n    {command.Summary}");
            PrintLines(output, WordRules);
        }
    }

    public static void Explain(ShellOutput output, ShellCommand command)
    {
        if (output.Json is not { } json) PrintLines(output, $"{command.Usage}\n{command.Summary}\n{command.Details}");
        else
            json.Text("name", command.Name).Text("usage", command.Usage).Text("summary", command.Summary)
                .Text("details", command.Details)
                .Texts("options", command.AllOptions.Select(option => $"--{option.Name}"));
    }

    /// <summary>The list of commands for a program's <c>--help</c>.</summary>
    /// <param name="isEmbedded">If false, the commands that only the embedded host can run are left out.</param>
    public static string Overview(bool isEmbedded, bool hasHeadings = false) =>
        $"{List(isEmbedded, hasHeadings)}\n\nAfter a command, --help explains it, and --json prints its result as JSON.";

    private static string List(bool isEmbedded, bool hasHeadings)
    {
        int width = CommandTable.Names.Max(name => name.Length);
        return string.Join("\n\n",
            from section in CommandTable.Sections
            from command in section.Commands
            where isEmbedded || command is not (FaultCommand or HealCommand)
            group $"  {command.Name.PadRight(width)}  {command.Summary}" by hasHeadings ? section.Heading : "Commands" into lines
            select $"{lines.Key}:\n{string.Join('\n', lines)}");
    }

    private static void PrintLines(ShellOutput output, string text)
    {
        foreach (string line in text.TrimEnd('\n').Split('\n')) output.Line(line);
    }
}
