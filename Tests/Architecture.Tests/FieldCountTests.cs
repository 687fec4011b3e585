using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>
/// Counts the instance fields of all parts of a type, including those behind properties and captured parameters.
/// Options and settings are lists of values, so they may be longer. So is a node's status on the wire, which must stay flat.
/// </summary>
public sealed class FieldCountTests
{
    private const int MaxFields = 20;

    [Fact, Trait(Tier.Name, Tier.All)]
    public void No_type_of_the_product_has_more_than_20_fields()
    {
        string[] found =
        [
            .. from project in Repository.ProjectFolders()
               from type in CountFields(Repository.Sources(project).Select(File.ReadAllText))
               where type.Fields > MaxFields && !IsExempt(type.Name)
               select $"{type.Name} in {project} has {type.Fields} fields",
        ];
        Assert.True(found.Length == 0, string.Join(Environment.NewLine, found));
    }

    [Theory]
    [InlineData(2, "class C { int a, b; const int K = 1; static int s; }")]
    [InlineData(2, "class C { int A { get; } int B => 1; int D { get => 1; } int E => field; }")]
    [InlineData(2, "record C(int A, int B);")]
    [InlineData(2, "class C(int copied, int captured) { int a = copied; int M() => captured; }")]
    [InlineData(3, "partial class C(int p) { int a; }", "partial class C { int b; int M() => p; }")]
    public void Every_kind_of_field_is_counted(int fields, params string[] sources) =>
        Assert.Equal([("C", fields)], CountFields(sources));

    private static bool IsExempt(string type) => type == "NodeStatusMessage"
        || type.EndsWith("Options", StringComparison.Ordinal) || type.EndsWith("Settings", StringComparison.Ordinal);

    private static IEnumerable<(string Name, int Fields)> CountFields(IEnumerable<string> sources) =>
        from source in sources
        from part in CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes().OfType<TypeDeclarationSyntax>()
        where part is not InterfaceDeclarationSyntax
        group part by NameOf(part) into parts
        select (parts.Key, parts.SelectMany(part => part.Members).Sum(FieldsOf) + CountCaptured([.. parts]));

    private static string NameOf(TypeDeclarationSyntax type) =>
        type.Parent is TypeDeclarationSyntax outer ? $"{NameOf(outer)}.{type.Identifier.Text}" : type.Identifier.Text;

    private static int FieldsOf(MemberDeclarationSyntax member) => member switch
    {
        _ when member.Modifiers.Any(modifier => modifier.Text is "static" or "const" or "abstract") => 0,
        BaseFieldDeclarationSyntax fields => fields.Declaration.Variables.Count,
        PropertyDeclarationSyntax when member.DescendantNodes().Any(node =>
            node is AccessorDeclarationSyntax { Body: null, ExpressionBody: null } or FieldExpressionSyntax) => 1,
        _ => 0,
    };

    private static int CountCaptured(TypeDeclarationSyntax[] parts)
    {
        if (Array.Find(parts, part => part.ParameterList is not null) is not { ParameterList: { } list }) return 0;
        if (parts[0] is RecordDeclarationSyntax) return list.Parameters.Count;
        IEnumerable<string> used = parts.SelectMany(part => part.Members)
            .SelectMany(member => member.DescendantNodes(node => !IsInitializer(node)))
            .OfType<IdentifierNameSyntax>().Select(name => name.Identifier.Text);
        return used.Intersect(list.Parameters.Select(parameter => parameter.Identifier.Text)).Count();
    }

    private static bool IsInitializer(SyntaxNode node) =>
        node is FieldDeclarationSyntax or EqualsValueClauseSyntax { Parent: PropertyDeclarationSyntax };
}
