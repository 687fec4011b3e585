using System.Globalization;
using System.Text;
using Orleans.Raft.Backups;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>An option of a command, without its leading dashes.</summary>
/// <param name="Values">What Tab offers as its value; null for nothing.</param>
internal readonly record struct OptionSpec(string Name, bool TakesValue, Choices? Values = null, bool IsPath = false)
{
    public static readonly OptionSpec Help = new("help", TakesValue: false);
    public static readonly OptionSpec Json = new("json", TakesValue: false);
    public static readonly OptionSpec Family =
        new("cf", TakesValue: true, Choices.Of([.. Families.All.Select(Families.Name)]));
    public static readonly OptionSpec Consistency =
        new("consistency", TakesValue: true, Choices.Of("linearizable", "lease", "stale"));
    public static readonly OptionSpec IfVersion = new("if-version", TakesValue: true);
    public static readonly OptionSpec TimeToLive = new("ttl", TakesValue: true);
    public static readonly OptionSpec KeyFile = new("key-file", TakesValue: true, IsPath: true);
    public static readonly OptionSpec Prefix = new("prefix", TakesValue: true);
    public static readonly OptionSpec AllowReserved = new("allow-reserved", TakesValue: false);
}

/// <summary>The words after a command's name, divided into options and positional arguments.</summary>
internal sealed class CommandArguments
{
    private readonly List<Word> _words = [];
    private readonly Dictionary<string, Word> _options = [];

    public int Count => _words.Count;

    public Word this[int index] => _words[index];

    /// <summary>The column family that <c>--cf</c> names.</summary>
    public ColumnFamily Family =>
        _options.TryGetValue("cf", out Word word) ? Families.Parse(word) : ColumnFamily.Default;

    /// <summary>The consistency that <c>--consistency</c> names.</summary>
    public Consistency Consistency
    {
        get
        {
            if (!_options.TryGetValue("consistency", out Word word)) return Consistency.Linearizable;
            if (word.Equals("linearizable"u8)) return Consistency.Linearizable;
            if (word.Equals("lease"u8)) return Consistency.Lease;
            if (word.Equals("stale"u8)) return Consistency.Stale;
            throw new ShellException(
                "BadOption", $"--consistency is linearizable, lease or stale, not {word.Quoted}; use one of them");
        }
    }

    /// <summary>The version that <c>--if-version</c> requires; null if the option is absent.</summary>
    public long? IfVersion =>
        Has("if-version") ? Integer("if-version", min: 0, max: long.MaxValue, absent: 0) : null;

    /// <summary>The time that <c>--ttl</c> names; null if the option is absent.</summary>
    public TimeSpan? TimeToLive => Has("ttl") ? Seconds("ttl", min: 0.001, max: 1_000_000_000, absent: 0) : null;

    /// <summary>The moment that <c>--at</c> names; null if the option is absent.</summary>
    public DateTimeOffset? At(TimeProvider clock) => Option("at") is not { } time ? null
        : MomentText.Parse(time.ToText("--at"), clock.GetUtcNow(), out string rule)
            ?? throw new ShellException("BadOption", $"--at is {time.Quoted}; it must be {rule}");

    /// <exception cref="ShellException">Unknown or repeated options, too few words or too many.</exception>
    public static CommandArguments Parse(ShellCommand command, IReadOnlyList<Word> words)
    {
        var arguments = new CommandArguments();
        bool options = true;
        for (int index = 1; index < words.Count; index++)
        {
            Word word = words[index];
            if (!options || !word.IsOption) arguments._words.Add(word);
            else if (word.Equals("--"u8)) options = false;
            else index = arguments.AddOption(command, words, index);
        }
        (int min, int max) = command.ArgumentCountWith(arguments);
        if (arguments.Count < min || arguments.Count > max)
        {
            string needs = max == min ? Counted(min)
                : max == int.MaxValue ? $"at least {Counted(min)}"
                : $"{min} to {Counted(max)}";
            throw new ShellException("BadArgument",
                $"needs {needs}, has {arguments.Count}; usage: {command.Usage} (put quotes around a word with blanks)");
        }
        return arguments;
    }

    public bool Has(string option) => _options.ContainsKey(option);

    public Word? Option(string option) => _options.TryGetValue(option, out Word word) ? word : null;

    /// <summary>The bytes of a key that the command changes.</summary>
    /// <exception cref="ShellException">The key is a provider's, and the user has not allowed that.</exception>
    public ReadOnlyMemory<byte> KeyToChange(Word key)
    {
        if (ReservedKeys.Contains(key.Bytes.Span)) RequireReservedAllowed();
        return key.Bytes;
    }

    /// <exception cref="ShellException">The user has not allowed changes of the providers' rows.</exception>
    public void RequireReservedAllowed()
    {
        if (Has(OptionSpec.AllowReserved.Name)) return;
        throw new ShellException("Reserved", "keys below ~orleans/ belong to the providers and depend on each other, "
            + "so nothing was changed; change a grain's state with 'state put' or 'state del', or add --allow-reserved "
            + "to change these rows anyway");
    }

    /// <summary>A whole number, or the default if the option is absent.</summary>
    public long Integer(string option, long min, long max, long absent)
    {
        if (!_options.TryGetValue(option, out Word word)) return absent;
        bool valid = long.TryParse(word.Bytes.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture,
            out long value);
        if (valid && value >= min && value <= max) return value;
        throw new ShellException(
            "BadOption", $"--{option} is a whole number from {min} to {max}, not {word.Quoted}; correct it");
    }

    /// <summary>Parses an option as a number of seconds, which may be fractional, or as a time with a unit.</summary>
    public TimeSpan Seconds(string option, double min, double max, double absent)
    {
        if (!_options.TryGetValue(option, out Word word)) return TimeSpan.FromSeconds(absent);
        bool valid = double.TryParse(
            word.Bytes.Span, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double value);
        if (!valid) value = DurationText.ParseSeconds(Encoding.UTF8.GetString(word.Bytes.Span)) ?? double.NaN;
        if (value >= min && value <= max) return TimeSpan.FromSeconds(value);
        throw new ShellException("BadOption",
            $"--{option} is a number of seconds from {min} to {max}, or a time such as 5m, not {word.Quoted}; correct it");
    }

    /// <summary>The keys between two arguments, or those that <c>--prefix</c> names; null if neither is given.</summary>
    /// <exception cref="ShellException">Only one bound is given, or both a prefix and bounds.</exception>
    public KeyRange? Range(ShellCommand command)
    {
        if (Option("prefix") is { } prefix)
        {
            return Count == 0
                ? KeyRange.Prefix(prefix.Bytes)
                : throw new ShellException("BadArgument",
                    $"takes either --prefix or START and END, not both; usage: {command.Usage}");
        }
        return Count switch
        {
            0 => null,
            2 => new KeyRange(this[0].Bytes, this[1].Bytes),
            _ => throw new ShellException("BadArgument", $"has a START and no END; usage: {command.Usage}"),
        };
    }

    private static string Counted(int count) => count == 1 ? "1 argument" : $"{count} arguments";

    private int AddOption(ShellCommand command, IReadOnlyList<Word> words, int index)
    {
        ReadOnlyMemory<byte> text = words[index].Bytes[2..];
        int equals = text.Span.IndexOf((byte)'=');
        string name = Encoding.UTF8.GetString(equals < 0 ? text.Span : text.Span[..equals]);
        if (command.FindOption(name, _words) is not { TakesValue: var takesValue })
        {
            string question = Spelling.Ask(Spelling.Likely(equals < 0 ? text.Span : text.Span[..equals],
                command.AllOptions.Select(option => option.Name)).Select(likely => $"--{likely}"));
            throw new ShellException("UnknownOption",
                $"{words[index].Quoted}; {question}usage: {command.Usage} (write -- before words that begin with --)");
        }
        Word value = default;
        if (equals >= 0 && !takesValue)
        {
            throw new ShellException("BadOption", $"--{name} takes no value; leave out what follows it");
        }
        if (equals >= 0) value = words[index] with { Bytes = text[(equals + 1)..] };
        else if (takesValue && ++index == words.Count)
        {
            throw new ShellException("BadOption", $"--{name} lacks its value; usage: {command.Usage}");
        }
        else if (takesValue) value = words[index];

        if (!_options.TryAdd(name, value))
        {
            throw new ShellException("BadOption", $"--{name} is given twice; give it once");
        }
        return index;
    }
}
