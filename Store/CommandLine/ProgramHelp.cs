using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Orleans.Raft.CommandLine;

/// <summary>The parser's help, with a further section and optionally a usage line of the program's own.</summary>
/// <remarks>
/// The parser names a program after its assembly. A root command with another name is no way out: the parser drops a
/// first argument that ends in that name, such as <c>--token-file=/etc/kv</c>.
/// </remarks>
internal sealed class ProgramHelp(SynchronousCommandLineAction standard, Func<string> section, string? usage)
    : SynchronousCommandLineAction
{
    public override bool ClearsParseErrors => true;

    /// <param name="section">Returns the text that follows the options.</param>
    /// <param name="usage">Replaces the parser's usage line; null to keep it.</param>
    public static void Extend(RootCommand root, Func<string> section, string? usage = null)
    {
        HelpOption help = root.Options.OfType<HelpOption>().Single();
        help.Action = new ProgramHelp((SynchronousCommandLineAction)help.Action!, section, usage);
    }

    public override int Invoke(ParseResult parseResult)
    {
        InvocationConfiguration configuration = parseResult.InvocationConfiguration;
        TextWriter output = configuration.Output;
        using var text = new StringWriter();
        configuration.Output = text;
        int code = standard.Invoke(parseResult);
        configuration.Output = output;
        // Sections are separated by empty lines, and a narrow terminal may have wrapped the usage line.
        foreach (string part in text.ToString().ReplaceLineEndings("\n").TrimEnd().Split("\n\n"))
        {
            bool isReplaced = usage is not null && part.StartsWith("Usage:", StringComparison.Ordinal);
            output.WriteLine((isReplaced ? $"Usage:\n  {usage}\n" : $"{part}\n").ReplaceLineEndings());
        }
        output.WriteLine(section().ReplaceLineEndings());
        return code;
    }
}
