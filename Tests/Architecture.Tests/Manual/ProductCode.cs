using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>
/// The sources of all projects of the product as one compilation, so that no project has to be built to be checked.
/// Types of Orleans and other packages stay unresolved.
/// </summary>
internal static class ProductCode
{
    /// <summary>The namespaces that the SDK imports into every file.</summary>
    public static SyntaxTree ImplicitUsings { get; } = CSharpSyntaxTree.ParseText("""
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        """);

    public static CSharpCompilation Compilation { get; } = CSharpCompilation.Create("product",
        Repository.ProjectFolders().Where(project => project != "Bench").SelectMany(Repository.Sources)
            .Select(file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file)).Append(ImplicitUsings),
        Assemblies("System."));

    /// <summary>The assemblies of this process whose names begin with a prefix.</summary>
    public static IEnumerable<MetadataReference> Assemblies(string prefix) =>
        ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).StartsWith(prefix, StringComparison.Ordinal))
            .Select(path => MetadataReference.CreateFromFile(path));

    /// <summary>The string literals, and the fixed parts of interpolated strings.</summary>
    /// <param name="project">Empty for all projects.</param>
    public static IEnumerable<SyntaxToken> Texts(string project = "") => Compilation.SyntaxTrees
        .Where(tree => project == "" || tree.FilePath.StartsWith(
            Repository.PathOf(Repository.FolderOf(project)) + Path.DirectorySeparatorChar, StringComparison.Ordinal))
        .SelectMany(tree => tree.GetRoot().DescendantTokens())
        .Where(token => token.Kind() is SyntaxKind.StringLiteralToken or SyntaxKind.InterpolatedStringTextToken);

    /// <summary>The value of an expression if it is a constant; otherwise null.</summary>
    public static object? ValueOf(ExpressionSyntax expression) =>
        Compilation.GetSemanticModel(expression.SyntaxTree).GetConstantValue(expression).Value;
}
