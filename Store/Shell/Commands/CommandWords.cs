using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>Reads the words of a command, and tells the lexer which of them are paths.</summary>
internal sealed class CommandWords
{
    private WordOutline? _outline;

    /// <inheritdoc cref="Lexer.Split"/>
    public static List<Word> OfLine(ReadOnlySpan<byte> line) => Lexer.Split(line, new CommandWords().IsPath);

    /// <summary>Reads program arguments, and warns of escapes in them. Arguments often hold JSON, whose backslashes
    /// were not meant as escapes.</summary>
    public static List<Word> OfArguments(IReadOnlyList<string> arguments, TextWriter log)
    {
        List<Word> words = [];
        PathRule isPath = new CommandWords().IsPath;
        foreach (string argument in arguments)
        {
            Word? path = Lexer.FromPathArgument(argument, words, isPath);
            words.Add(path ?? Lexer.FromArgument(argument));
            int at = argument.IndexOf('\\', StringComparison.Ordinal);
            if (at < 0 || path?.Equals(Encoding.UTF8.GetBytes(argument)) == true) continue;
            // Print only the escape, because the argument may be a secret.
            log.WriteLine($"Note: {argument.Substring(at, 2)} in argument {words.Count} is taken as an "
                + "escape. To keep a backslash, write two, or put the value from a file: put K --file FILE.");
        }
        return words;
    }

    private bool IsPath(IReadOnlyList<Word> before, string? option)
    {
        if (before is [] || CommandTable.TryFind(before[0]) is not { } command) return false;
        WordOutline outline = (_outline ??= new()).Extend(command, before);
        return option is null
            ? outline.OpenOption?.IsPath ?? command.HasPathArguments
            : outline is { TakesOptions: true, OpenOption: null } && command.FindOption(option, outline.Arguments) is { IsPath: true };
    }
}
