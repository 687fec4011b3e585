using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Checks the log's event ids, and that the reference says what to do about each warning and error.</summary>
public sealed class LogPageTests
{
    private const string Reference = "docs/reference/errors.md";

    private static readonly LogEvent[] Events =
    [
        .. ProductCode.Compilation.SyntaxTrees.SelectMany(tree => tree.GetRoot().DescendantNodes().OfType<AttributeSyntax>())
            .Where(attribute => attribute.Name.ToString() == "LoggerMessage").Select(LogEvent.Of),
    ];

    [Fact]
    public void Every_message_has_an_event_id_of_its_own() => Assert.Empty(Events.GroupBy(logged => logged.Id)
        .Where(same => same.Key is null || same.Count() > 1)
        .Select(same => $"{same.Key ?? "no id"}: {string.Join(", ", same.Select(logged => logged.File))}"));

    [Fact]
    public void Every_warning_and_error_is_listed_with_its_level()
    {
        string[][] rows = [.. new Page(Reference).Tables.Where(table => table.Header[^1] == "what to do")
            .SelectMany(table => table.Rows)];
        // The controller's decisions choose between Debug and Information.
        LogEvent[] listed = [.. Events.Where(logged => logged.Level is not ("Trace" or "Debug" or "Information")
            && logged.Id != "91")];
        Page.Table.AssertSame(listed.Select(logged => logged.Id!), rows.SelectMany(row => Page.Quoted(row[0])), Reference);
        Assert.All(listed.Where(logged => logged.Level is not null),
            logged => Assert.Equal(logged.Level, rows.Single(row => Page.Quoted(row[0]).Contains(logged.Id))[1]));
    }

    /// <param name="Level">Null if the caller chooses it.</param>
    private sealed record LogEvent(string? Id, string? Level, string File)
    {
        public static LogEvent Of(AttributeSyntax attribute)
        {
            ExpressionSyntax[] arguments = [.. attribute.ArgumentList!.Arguments.Select(argument => argument.Expression)];
            return new LogEvent(
                arguments.OfType<LiteralExpressionSyntax>().FirstOrDefault(literal => literal.Token.Value is int)?.ToString(),
                arguments.OfType<MemberAccessExpressionSyntax>().FirstOrDefault()?.Name.ToString(),
                Path.GetFileName(attribute.SyntaxTree.FilePath));
        }
    }
}
