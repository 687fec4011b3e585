using System.CommandLine;
using System.Globalization;
using Orleans.Raft.CommandLine;

namespace Orleans.Raft.Fuzz;

/// <summary>
/// A program's command line, with one argument per input line. A refusal must be one line long. An accepted command
/// line must give the same values as this class's own, independent parser.
/// </summary>
/// <param name="command">
/// The program's root command or a subcommand. A subcommand's name is put before the input.
/// </param>
/// <param name="grammar">One line for each option, with its name and sample values. A flag has no values.</param>
internal abstract class CommandLineTarget(Command command, params string[] grammar) : FuzzTarget
{
    private readonly Command? _parent = command.Parents.OfType<Command>().SingleOrDefault();
    private readonly string[] _names = [.. command.Options.SelectMany(option => option.Aliases.Append(option.Name))];
    private readonly HashSet<string> _flags =
        [.. command.Options.Where(option => option.ValueType == typeof(bool)).Select(option => option.Name)];

    public override int Weight => 5;

    public override byte[] Generate(FuzzRandom random)
    {
        var arguments = new List<string>();
        foreach (string line in grammar.Where(_ => random.OneIn(2)))
        {
            string[] words = line.Split(' ');
            string value = words.Length > 1 ? words[1 + random.Below(words.Length - 1)] : "";
            if (words.Length == 1) arguments.Add(words[0]);
            else if (random.OneIn(3)) arguments.Add($"{words[0]}={value}");
            else arguments.AddRange([words[0], value]);
        }
        return FuzzArguments.Encode([.. arguments, .. Words(random)]);
    }

    /// <summary>Usually adds a typing mistake to the command line, and sometimes corrupts its bytes.</summary>
    public override byte[] Mutate(FuzzRandom random, byte[] input, byte[] other)
    {
        if (random.OneIn(4)) return base.Mutate(random, input, other);
        var arguments = FuzzArguments.Decode(input).ToList();
        for (int left = 1 + random.Below(3); left > 0; left--)
        {
            int at = random.Below(arguments.Count + 1);
            string name = random.Of(random.Of(_names), random.Of(_names), "--" + random.Text(5), "--", "-x", "[a]");
            if (at < arguments.Count && random.OneIn(2)) arguments.RemoveAt(at);
            arguments.InsertRange(at, random.Below(7) switch
            {
                0 => [name],
                1 => [name, FuzzArguments.Value(random)],
                2 => [$"{name}{random.Of("=", ":")}{FuzzArguments.Value(random)}"],
                3 => [name + "="],
                4 => FuzzArguments.Decode(other),
                5 => [random.Of("", " ", "@a", "true", "false")],
                _ => [FuzzArguments.Value(random)],
            });
        }
        return FuzzArguments.Encode(arguments);
    }

    public override Reading Read(byte[] input)
    {
        string[] arguments = Arrange(FuzzArguments.Decode(input));
        if (_parent is not null) arguments = [command.Name, .. arguments];
        ParseResult parsed = StrictCommandLine.Parse(_parent ?? command, arguments, out string? problem);
        if (problem is not null)
        {
            RequireOneLine(problem);
            return Reading.Refused;
        }
        // Help, version and suggestions never read the options.
        if (parsed.Action != command.Action) return Reading.Refused;
        try
        {
            return Meaning(parsed) is { } meaning ? new Reading(true, meaning) : Reading.Refused;
        }
        catch (ArgumentException refused)
        {
            using var line = new StringWriter { NewLine = "" };
            StrictCommandLine.Refuse(refused.Message, line);
            RequireOneLine(line.ToString());
            return Reading.Refused;
        }
    }

    public override void Check(byte[] input, Reading reading)
    {
        if (!reading.IsAccepted) return;
        (Dictionary<string, string> said, string[] rest) = Scan(FuzzArguments.Decode(input));
        RequireMeant(new Said(said), rest, reading.Content!);
    }

    public override long AllocationBound(int inputLength) => 500_000 + (5_000L * inputLength);

    /// <summary>Whether <c>true</c> or <c>false</c> after a flag is the flag's value.</summary>
    protected virtual bool FlagsTakeWords => true;

    /// <summary>Generates the words that follow the options.</summary>
    protected virtual string[] Words(FuzzRandom random) => [];

    /// <summary>Rearranges the arguments as the program does before it parses them.</summary>
    protected virtual string[] Arrange(string[] arguments) => arguments;

    /// <summary>
    /// Reads the options as the program does. Returns null or throws <see cref="ArgumentException"/> if the program
    /// refuses them.
    /// </summary>
    protected abstract object? Meaning(ParseResult parsed);

    /// <summary>Throws unless the parsed meaning matches the arguments.</summary>
    protected abstract void RequireMeant(Said said, string[] rest, object meaning);

    protected static void RequireNothing(string[] rest)
    {
        if (rest.Length > 0) throw new FindingException($"'{rest[0]}' was silently ignored");
    }

    private static void RequireOneLine(string problem)
    {
        if (problem.Length == 0 || problem.AsSpan().ContainsAny('\r', '\n'))
            throw new FindingException($"the refusal is not exactly one line: {problem}");
    }

    /// <summary>
    /// Reads options and their values from the left. The first other argument begins the remaining words.
    /// </summary>
    private (Dictionary<string, string> Said, string[] Words) Scan(string[] arguments)
    {
        var said = new Dictionary<string, string>();
        for (int at = 0; at < arguments.Length; at++)
        {
            string argument = arguments[at];
            if (argument == "--") return (said, arguments[(at + 1)..]);
            if (!argument.StartsWith('-')) return (said, arguments[at..]);
            int sign = argument.AsSpan().IndexOfAny('=', ':');
            string name = sign < 0 ? argument : argument[..sign];
            if (!_names.Contains(name)) throw new FindingException($"unknown, but accepted: {name}");
            string value = "true";
            if (sign >= 0) value = argument[(sign + 1)..];
            else if (!_flags.Contains(name)) value = ++at < arguments.Length ? arguments[at] : "";
            else if (FlagsTakeWords && at + 1 < arguments.Length && bool.TryParse(arguments[at + 1], out _))
                value = arguments[++at];
            if (value.Length == 0) throw new FindingException($"{name} lacks its value, but was accepted");
            if (!said.TryAdd(name, value)) throw new FindingException($"{name} is there twice, but was accepted");
        }
        return (said, []);
    }

    /// <summary>Values of options, by their names.</summary>
    internal sealed class Said(Dictionary<string, string> values)
    {
        public string? this[string name] => values.GetValueOrDefault(name);

        /// <summary>
        /// Throws unless the parsed value matches the option's text, or the default if the option was left out.
        /// </summary>
        public void Require(string name, object? meant, object? otherwise)
        {
            bool isMeant = this[name] is { } text
                ? meant switch
                {
                    string same => same == text,
                    bool flag => flag == bool.Parse(text.TrimEnd('\0')),
                    TimeSpan time => Math.Abs(time.TotalSeconds - Number(text)) < 1e-3,
                    IConvertible number => number.ToDouble(CultureInfo.InvariantCulture).Equals(Number(text)),
                    _ => false,
                }
                : Equals(meant, otherwise);
            if (!isMeant) throw new FindingException($"{name} is '{this[name]}', but read as '{meant}'");
        }

        // .NET ignores NUL characters after a number; a real argument cannot contain them.
        private static double Number(string text) =>
            Shell.DurationText.ParseSeconds(text) ?? double.Parse(text.TrimEnd('\0'), CultureInfo.InvariantCulture);
    }
}
