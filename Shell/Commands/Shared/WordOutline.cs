using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>
/// Tells options from arguments as <see cref="CommandArguments"/> does, but refuses nothing. So it also reads a command
/// that is unfinished or wrong.
/// </summary>
internal sealed class WordOutline
{
    private readonly HashSet<string> _options = [];
    private readonly List<Word> _arguments = [];

    /// <summary>The words that are neither options nor their values.</summary>
    public IReadOnlyList<Word> Arguments => _arguments;

    /// <summary>The option at the end that still lacks its value; null if there is none.</summary>
    public OptionSpec? OpenOption { get; private set; }

    /// <summary>False after a bare <c>--</c>.</summary>
    public bool TakesOptions { get; private set; } = true;

    /// <param name="command">Null if the first word names no command.</param>
    /// <param name="words">All words, including the command's name.</param>
    public static WordOutline Of(ShellCommand? command, IReadOnlyList<Word> words)
    {
        var outline = new WordOutline();
        for (int index = 1; index < words.Count; index++)
        {
            Word word = words[index];
            if (outline.OpenOption is not null) outline.OpenOption = null;
            else if (!outline.TakesOptions || !word.IsOption) outline._arguments.Add(word);
            else if (word.Equals("--"u8)) outline.TakesOptions = false;
            else outline.AddOption(command, Encoding.UTF8.GetString(word.Bytes.Span[2..]));
        }
        return outline;
    }

    public bool Has(OptionSpec option) => _options.Contains(option.Name);

    private void AddOption(ShellCommand? command, string text)
    {
        OptionSpec? option = command?.FindOption(text.Split('=', 2)[0], _arguments);
        bool hasValue = text.Contains('=', StringComparison.Ordinal);
        if (option is { TakesValue: true } && !hasValue) OpenOption = option;
        // A flag with a value is an error, so it does not count.
        _options.Add(option is { TakesValue: true } ? option.Value.Name : text);
    }
}
