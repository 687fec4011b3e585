using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>
/// A method's length is counted from its signature to its end, including its lambdas and local functions.
/// </summary>
public sealed class MethodLengthTests
{
    private const int MaxLines = 50;

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_method_of_the_product_has_more_than_50_lines()
    {
        string[] found =
        [
            .. from file in Repository.ProjectFolders().SelectMany(Repository.Sources)
               from method in FindLongMethods(File.ReadAllText(file))
               select $"{Path.GetRelativePath(Repository.Root, file)}:{method.Line} has {method.Lines} lines",
        ];
        Assert.True(found.Length == 0, string.Join(Environment.NewLine, found));
    }

    [Theory]
    [InlineData("class C { void M() {", "} }")]
    [InlineData("class C { C() {", "} }")]
    [InlineData("class C { int P =>", "1; }")]
    [InlineData("void Local() {", "}")]
    public void A_method_one_line_over_the_limit_is_reported(string start, string end)
    {
        Assert.Empty(FindLongMethods(start + new string('\n', MaxLines - 1) + end));
        Assert.Equal([(1, MaxLines + 1)], FindLongMethods(start + new string('\n', MaxLines) + end));
    }

    private static IEnumerable<(int Line, int Lines)> FindLongMethods(string source) =>
        from node in CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes()
        where IsMethod(node)
        let span = node.GetLocation().GetLineSpan().Span
        let lines = span.End.Line - span.Start.Line + 1
        where lines > MaxLines
        select (span.Start.Line + 1, lines);

    // A property that is a single string, such as an SQL function, does not count as a method.
    private static bool IsMethod(SyntaxNode node) => node is BaseMethodDeclarationSyntax or AccessorDeclarationSyntax
        or GlobalStatementSyntax or ArrowExpressionClauseSyntax
        {
            Parent: BasePropertyDeclarationSyntax, Expression: not InterpolatedStringExpressionSyntax,
        };
}
