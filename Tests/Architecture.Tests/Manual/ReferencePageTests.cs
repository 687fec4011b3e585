using System.Collections;
using System.Reflection;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Checks that the reference lists the code's commands, options, error codes and metrics, each once.</summary>
public sealed partial class ReferencePageTests
{
    private const string Commands = "docs/reference/commands.md", Errors = "docs/reference/errors.md";

    [Fact]
    public void Every_command_is_listed_with_its_usage()
    {
        Type table = typeof(ShellSession).Assembly.GetType("Orleans.Raft.Shell.CommandTable", throwOnError: true)!;
        var commands = (IEnumerable)table.GetField("All", BindingFlags.Public | BindingFlags.Static)!.GetValue(null)!;
        AssertListed(Commands, "command",
            commands.Cast<object>().Select(command => (string)command.GetType().GetProperty("Usage")!.GetValue(command)!));
    }

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Every_error_code_is_listed() => AssertListed(Errors, "code",
    [
        .. ProductCode.Texts().Where(IsErrorCode).Select(text => text.ValueText),
        .. ProductCode.Texts().Select(text => ErrorLine().Match(text.ValueText)).Where(line => line.Success)
            .Select(line => line.Groups[1].Value),
    ]);

    [Fact, Trait(Tier.Name, Tier.All)]
    public void Every_metric_is_listed() => AssertListed(Errors, "metric",
        ProductCode.Texts().Select(text => text.ValueText).Where(text => Metric().IsMatch(text)));

    /// <summary>The options for TLS are made from their keys, and listed with them.</summary>
    [Theory]
    [InlineData("Client", "Options of kv")]
    [InlineData("Embedded", "Options of the embedded shell")]
    public void Every_option_of_a_program_is_listed(string project, string section) => Page.Table.AssertSame(
        ProductCode.Texts(project).Select(text => text.ValueText).Where(text => Option().IsMatch(text)),
        new Page(Commands).Tables.Where(table => table.Section == section).SelectMany(table => table.Names),
        $"The section '{section}' of {Commands}");

    /// <param name="column">The header of the first column, in all tables that list such names.</param>
    private static void AssertListed(string page, string column, IEnumerable<string> inCode) => Page.Table.AssertSame(
        inCode, new Page(page).Tables.Where(table => table.Header[0] == column).SelectMany(table => table.Names), page);

    /// <summary>
    /// Whether a text is passed to a parameter named <c>code</c>, or stands in a constant named <c>ErrorCode</c>, a
    /// variable named <c>code</c> or the class <c>ErrorText</c>.
    /// </summary>
    private static bool IsErrorCode(SyntaxToken text)
    {
        if (!OneWord().IsMatch(text.ValueText)) return false;
        SyntaxNode node = text.Parent!;
        if (node.FirstAncestorOrSelf<ClassDeclarationSyntax>()?.Identifier.Text == "ErrorText") return true;
        if (node.FirstAncestorOrSelf<ArgumentSyntax>() is not { Parent: ArgumentListSyntax list } argument)
            return node.FirstAncestorOrSelf<VariableDeclaratorSyntax>()?.Identifier.Text is "ErrorCode" or "code";
        SymbolInfo called = ProductCode.Compilation.GetSemanticModel(node.SyntaxTree).GetSymbolInfo(list.Parent!);
        // A call has only candidates if one of its arguments has a type from another package.
        return called.CandidateSymbols.Append(called.Symbol).OfType<IMethodSymbol>().Any(method =>
            (argument.NameColon?.Name.Identifier.Text
                ?? method.Parameters.ElementAtOrDefault(list.Arguments.IndexOf(argument))?.Name) is "code" or "Code");
    }

    [GeneratedRegex("^[A-Z][A-Za-z]+$")]
    private static partial Regex OneWord();

    [GeneratedRegex(@"^ERR (\w+):")]
    private static partial Regex ErrorLine();

    [GeneratedRegex(@"^raft\.[a-z_.]+$")]
    private static partial Regex Metric();

    [GeneratedRegex("^--[a-z-]+$")]
    private static partial Regex Option();
}
