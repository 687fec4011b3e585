using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using System.Numerics;

namespace Orleans.Raft.CommandLine;

/// <summary>
/// Runs a program's command line only if all of it is valid. An option that is unknown, empty, given twice or out of
/// range is an error. Response files (<c>@name</c>) are disabled, because keys and values may begin with <c>@</c>.
/// </summary>
internal static class StrictCommandLine
{
    /// <summary>The exit code of a program whose command line is invalid.</summary>
    public const int BadOption = 2;

    private const NumberStyles Digits =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    private static readonly ParserConfiguration s_parser =
        new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false };

    /// <summary>Parses and checks, but runs nothing.</summary>
    /// <param name="problem">Everything that is wrong, in one line; null if the command line is valid.</param>
    public static ParseResult Parse(Command root, IReadOnlyList<string> arguments, out string? problem)
    {
        ParseResult parsed = root.Parse(arguments, s_parser);
        var given = new List<OptionResult>();
        for (SymbolResult? at = parsed.CommandResult; at is CommandResult command; at = at.Parent)
            given.AddRange(command.Children.OfType<OptionResult>());
        string[] options = [.. arguments.TakeWhile(argument => argument != "--")];
        // Prefer these messages, which are more specific than the parser's.
        string[] problems = [.. given.Select(option => ProblemOf(option, options)).OfType<string>()];
        if (problems.Length == 0) problems = [.. parsed.Errors.Select(Describe).Distinct()];
        problem = problems.Length == 0 ? null : OneLine($"{string.Join(" ", problems)} See --help.");
        return parsed;
    }

    /// <summary>Runs the command, or writes one line that says what is wrong with the command line.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(Command root, IReadOnlyList<string> arguments,
        InvocationConfiguration? configuration = null)
    {
        configuration ??= new InvocationConfiguration();
        ParseResult parsed = Parse(root, arguments, out string? problem);
        return problem is null ? await parsed.InvokeAsync(configuration) : Refuse(problem, configuration.Error);
    }

    /// <summary>Writes one line that says what is wrong.</summary>
    /// <returns>The exit code.</returns>
    public static int Refuse(string problem, TextWriter? errors = null)
    {
        (errors ?? Console.Error).WriteLine($"ERR BadOption: {OneLine(problem)}");
        return BadOption;
    }

    /// <summary>An option that is a number with a default.</summary>
    public static Option<T> Number<T>(string name, T absent, T least, T most, string description)
        where T : struct, INumber<T> => new(name)
    {
        Description = description,
        DefaultValueFactory = _ => absent,
        CustomParser = result => Read(result, least, most) ?? default,
    };

    /// <summary>An option that is a number without a default.</summary>
    public static Option<T?> Number<T>(string name, T least, T most, string description)
        where T : struct, INumber<T> => new(name)
    {
        Description = description,
        CustomParser = result => Read(result, least, most),
    };

    /// <summary>An option that is a list of words, separated by commas. No word may be empty or occur twice. The
    /// default is an empty list.</summary>
    /// <param name="among">The words that are allowed; null to allow any.</param>
    public static Option<string[]> List(string name, string description, IReadOnlyCollection<string>? among = null) =>
        new(name)
    {
        Description = description,
        Arity = ArgumentArity.ExactlyOne,
        DefaultValueFactory = _ => [],
        CustomParser = result =>
        {
            if (result.Tokens is not [var token]) return [];
            string[] words = token.Value.Split(',');
            if (words.Any(string.IsNullOrWhiteSpace)
                || words.Distinct(StringComparer.Ordinal).Count() < words.Length)
                result.AddError($"{name} is '{token.Value}'; it must be a comma-separated list of distinct, "
                    + "non-empty items.");
            else if (words.FirstOrDefault(word => among?.Contains(word) == false) is { } unknown)
                result.AddError($"{name}: there is no {unknown}; there are {string.Join(", ", among!)}.");
            return words;
        },
    };

    /// <summary>An option that is a number of seconds, or a time with a unit.</summary>
    /// <param name="parse">Returns the seconds of a time with a unit; null for any other text.</param>
    internal static Option<int> Seconds(string name, int absent, int least, int most, Func<string, int?> parse, string description)
    {
        Option<int> option = Number(name, absent, least, most, description);
        option.CustomParser = result => result.Tokens is [var token] && parse(token.Value) is { } seconds && seconds >= least && seconds <= most
            ? seconds
            : Read(result, least, most, " seconds, such as 90 or 5m") ?? 0;
        return option;
    }

    // Parses a number and checks its range. A validator cannot do this: the parser also calls validators when the text
    // is not a number, and then they cannot read the value.
    private static T? Read<T>(ArgumentResult result, T least, T most, string unit = "")
        where T : struct, INumber<T>
    {
        // The parser itself reports a missing value and too many values.
        if (result.Tokens is not [var token]) return null;
        if (T.TryParse(token.Value, Digits, CultureInfo.InvariantCulture, out T value)
            && value >= least && value <= most) return value;
        result.AddError(string.Create(CultureInfo.InvariantCulture,
            $"{((OptionResult)result.Parent!).Option.Name} is '{token.Value}'; it must be {least} to {most}{unit}."));
        return null;
    }

    private static string? ProblemOf(OptionResult given, string[] arguments)
    {
        string name = given.Option.Name;
        if (given.IdentifierTokenCount > 1 && given.Option.Arity.MaximumNumberOfValues <= 1)
            return $"{name} is given twice; give it once.";
        // The parser would read "--name= next" as "--name next".
        if (given.Tokens.Any(token => token.Value.Length == 0)
            || arguments.Any(argument => argument == $"{name}=" || argument == $"{name}:"))
            return $"{name} is empty; give it a value or leave it out.";
        // The parser would read "--flag=what" as "--flag" and an argument "what".
        if (given.Option.ValueType == typeof(bool) && arguments.FirstOrDefault(IsNoFlag) is { } wrong)
            return $"{name} is '{wrong[(name.Length + 1)..]}'; it must be true or false.";
        string? next = given.Tokens.Select(token => token.Value)
            .FirstOrDefault(value => value.StartsWith("--", StringComparison.Ordinal));
        if (next is null) return null;
        // The parser treats an unknown option that follows a multi-value option as one more value.
        bool hasValue = given.Tokens.Count > 1 && !arguments.Zip(arguments.Skip(1)).Contains((name, next));
        return hasValue
            ? $"Unrecognized command or argument '{next}'."
            : $"{name} needs a value, but {next} follows it.";

        bool IsNoFlag(string argument) => argument.StartsWith(name, StringComparison.Ordinal)
            && argument[name.Length..] is ['=' or ':', .. var value] && !bool.TryParse(value, out _);
    }

    private static string Describe(ParseError error)
    {
        OptionResult? option = error.SymbolResult as OptionResult ?? error.SymbolResult?.Parent as OptionResult;
        return option is null || error.Message.Contains(option.Option.Name, StringComparison.Ordinal)
            ? error.Message
            : $"{option.Option.Name}: {error.Message}";
    }

    private static string OneLine(string text) =>
        string.Join(' ', text.Split([' ', '\r', '\n', '\t'], StringSplitOptions.RemoveEmptyEntries));
}
