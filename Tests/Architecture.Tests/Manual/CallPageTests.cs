using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Architecture.Tests;

/// <summary>Checks the page about the store's calls against the API.</summary>
public sealed class CallPageTests
{
    private const string Calls = "docs/use/calls.md";

    [Theory]
    [InlineData("store.PutAsync(\"k\", \"v\", 60)")]
    [InlineData("store.PutAsync(new byte[1], new byte[1], 0)")]
    [InlineData("((KvClient)store).PutAsync(new byte[1], new byte[1].AsMemory(), 0, default)")]
    [InlineData("store.DeleteAsync(new byte[1], 0)")]
    [InlineData("new StoreQueue(store, \"q/\").TrimAsync(100)")]
    public void The_compiler_refuses_a_number_that_can_be_misread(string call)
    {
        Diagnostic found = Assert.Single(Compile($"await {call};"));
        Assert.Equal(("RAFT001", DiagnosticSeverity.Error), (found.Id, found.Severity));
    }

    private static IEnumerable<Diagnostic> Compile(string statement)
    {
        SyntaxTree tree = CSharpSyntaxTree.ParseText($$"""
            using Orleans.Raft.KeyValue;

            class Example
            {
                async Task RunAsync(IKeyValueStore store)
                {
                    {{statement}}
                }
            }
            """);
        var compilation = CSharpCompilation.Create("examples", [tree, ProductCode.ImplicitUsings],
            [.. ProductCode.Compilation.References, .. ProductCode.Assemblies("Orleans.Raft."),
                .. ProductCode.Assemblies("Microsoft.Extensions.Logging.Abstractions")],
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary,
                nullableContextOptions: NullableContextOptions.Enable));
        return compilation.GetDiagnostics().Where(found => found.Severity >= DiagnosticSeverity.Warning);
    }

    [Fact]
    public void Every_call_of_the_grain_is_listed() => Page.Table.AssertSame(
        typeof(IKvGrain).GetMethods().Concat(typeof(KvGrainExtensions).GetMethods()
                .Where(method => method.IsStatic && method.GetParameters()[0].ParameterType == typeof(IKvGrain)))
            .Select(method => method.Name).Except([nameof(IKvGrain.Execute)]),
        ListedCallsOf("IKvGrain"), $"The column IKvGrain of {Calls}");

    [Fact]
    public void Every_call_of_the_store_is_listed()
    {
        IEnumerable<string> members = typeof(KeyValue.IKeyValueStore).GetMethods().Select(method => method.Name);
        IEnumerable<string> extensions = typeof(KeyValue.IKeyValueStore).Assembly.GetExportedTypes()
            .SelectMany(type => type.GetMethods()).Where(method => method.IsStatic
                && method.IsDefined(typeof(System.Runtime.CompilerServices.ExtensionAttribute), inherit: false)
                && method.GetParameters()[0].ParameterType == typeof(KeyValue.IKeyValueStore))
            .Select(method => method.Name);
        Page.Table.AssertSame([.. members, .. extensions],
            ListedCallsOf("IKeyValueStore"), $"The column IKeyValueStore of {Calls}");
    }

    private static IEnumerable<string> ListedCallsOf(string interfaceName)
    {
        Page.Table calls = new Page(Calls).Tables.Single(table => table.Section == "All calls");
        int column = Array.IndexOf(calls.Header, $"`{interfaceName}`");
        return calls.Rows.SelectMany(row => Page.Quoted(row[column]));
    }
}
