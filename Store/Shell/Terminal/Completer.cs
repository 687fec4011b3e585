using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>What Tab does with the word before the cursor. No text in it has a control character.</summary>
/// <param name="Start">Where that word begins in the line.</param>
/// <param name="Text">Replaces the word; null if the word stays. It ends with a blank if only one word fits.</param>
/// <param name="Candidates">All words that fit, as a user would type them.</param>
internal sealed record Completion(int Start, string? Text, IReadOnlyList<string> Candidates);

/// <summary>Completes commands, their verbs and options, and names from the cluster.</summary>
/// <param name="findNames">Lists the names of one kind, in any order and with repeats.</param>
internal sealed class Completer(Func<NameKind, IReadOnlyCollection<byte[]>> findNames)
{
    /// <param name="line">The text before the cursor.</param>
    public Completion Complete(string line)
    {
        (int start, string closing) = FindLastWord(line);
        var nothing = new Completion(start, null, []);
        if (line.AsSpan().TrimStart(" \t") is ['#', ..]) return nothing;
        try
        {
            // The blank keeps the lexer from taking a carriage return for the line's end.
            List<Word> words = CommandWords.OfLine(Encoding.UTF8.GetBytes($"{line}{closing} "));
            Word typed = start < line.Length ? words[^1] : new Word(default, IsPlain: true, Column: 0);
            if (start < line.Length) words.RemoveAt(words.Count - 1);
            return words.Count == 0
                ? Match(start, typed.Bytes, WordsOf(Choices.Of([.. CommandTable.Names])), Typed)
                : CompleteArgument(start, CommandTable.Find(words[0]), words, typed);
        }
        catch (ShellException)
        {
            // An unknown command or a bad escape has no completion. Enter will say what is wrong.
            return nothing;
        }
    }

    private Completion CompleteArgument(int start, ShellCommand command, List<Word> words, Word typed)
    {
        WordOutline before = WordOutline.Of(command, words);
        if (before.OpenOption is { } open) return Match(start, typed.Bytes, WordsOf(open.Values), Typed);
        bool isOption = before.TakesOptions && (typed.IsOption || (typed.IsPlain && typed.Equals("-"u8)));
        if (!isOption) return Match(start, typed.Bytes, WordsOf(command.ChoicesAfter(before.Arguments)), Typed);

        OptionSpec[] options = [.. command.OptionsAfter(before.Arguments).Concat([OptionSpec.Json, OptionSpec.Help])
            .Where(option => !before.Has(option))];
        IEnumerable<byte[]> texts = !typed.Bytes.Span.Contains((byte)'=')
            ? options.Select(option => Encoding.UTF8.GetBytes($"--{option.Name}"))
            : options.SelectMany(option =>
            {
                byte[] name = Encoding.UTF8.GetBytes($"--{option.Name}=");
                // A word with quotes or escapes is never an option.
                return WordsOf(typed.Bytes.Span.StartsWith(name) ? option.Values : null)
                    .Where(value => !Typed(value).AsSpan().ContainsAny('"', '\\'))
                    .Select(value => (byte[])[.. name, .. value]);
            });
        return Match(start, typed.Bytes, texts, text => Encoding.UTF8.GetString(text));
    }

    private IEnumerable<byte[]> WordsOf(Choices? choices) => choices is null
        ? []
        : choices.Words.Select(Encoding.UTF8.GetBytes)
            .Concat(choices.Names == NameKind.None ? [] : findNames(choices.Names));

    private static string Typed(byte[] word) => ScreenText.Escape(Fields.Typed(word));

    /// <param name="show">Returns a word as a user would type it.</param>
    private static Completion Match(
        int start, ReadOnlyMemory<byte> typed, IEnumerable<byte[]> known, Func<byte[], string> show)
    {
        byte[][] fitting = [.. known.Where(word => word.AsSpan().StartsWith(typed.Span))];
        string[] candidates = [.. fitting.Select(show).Distinct().Order(StringComparer.Ordinal)];
        if (candidates.Length <= 1)
            return new Completion(start, candidates is [var only] ? $"{only} " : null, candidates);
        byte[] first = fitting[0];
        int shared = fitting.Min(word => word.AsSpan().CommonPrefixLength(first));
        // Do not stop inside a character.
        while (shared > typed.Length && shared < first.Length && (first[shared] & 0xC0) == 0x80) shared--;
        return new Completion(start, shared > typed.Length ? show(first[..shared]) : null, candidates);
    }

    /// <summary>Where the last word begins, and the quote that it still lacks. The rules are those of
    /// <see cref="Lexer"/>.</summary>
    private static (int Start, string Closing) FindLastWord(string line)
    {
        int start = 0;
        char? quote = null;
        for (int at = 0; at < line.Length; at++)
        {
            char character = line[at];
            if (character == '\\' && quote != '\'') at++;
            else if (character == quote) quote = null;
            else if (quote is null && character is '"' or '\'') quote = character;
            else if (quote is null && character is ' ' or '\t') start = at + 1;
        }
        return (start, $"{quote}");
    }
}
