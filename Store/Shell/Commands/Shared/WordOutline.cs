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
    private int _next = 1;

    /// <summary>The words that are neither options nor their values.</summary>
    public IReadOnlyList<Word> Arguments => _arguments;

    /// <summary>The option at the end that still lacks its value; null if there is none.</summary>
    public OptionSpec? OpenOption { get; private set; }

    /// <summary>False after a bare <c>--</c>.</summary>
    public bool TakesOptions { get; private set; } = true;

    /// <param name="command">Null if the first word names no command.</param>
    /// <param name="words">All words, including the command's name.</param>
    public static WordOutline Of(ShellCommand? command, IReadOnlyList<Word> words) => new WordOutline().Extend(command, words);

    /// <summary>Reads the words that were added since the last call.</summary>
    public WordOutline Extend(ShellCommand? command, IReadOnlyList<Word> words)
    {
        for (; _next < words.Count; _next++)
        {
            Word word = words[_next];
            if (OpenOption is not null) OpenOption = null;
            else if (!TakesOptions || !word.IsOption) _arguments.Add(word);
            else if (word.Equals("--"u8)) TakesOptions = false;
            else AddOption(command, Encoding.UTF8.GetString(word.Bytes.Span[2..]));
        }
        return this;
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
