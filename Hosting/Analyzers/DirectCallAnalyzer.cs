using System.Collections.Concurrent;
using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Diagnostics;

namespace Orleans.Raft.Analyzers;

/// <summary>
/// Refuses a direct call of an atomic method from code that is not atomic. Only a message opens an atomic call, so
/// nothing would store or undo the method's changes.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp, LanguageNames.VisualBasic)]
internal sealed class DirectCallAnalyzer : DiagnosticAnalyzer
{
    private static readonly DiagnosticDescriptor s_rule = new(
        "ORLEANSRAFT001",
        "An atomic method is called directly from code that is not atomic",
        "Nothing would store or undo the changes of this direct call of {0}. "
            + "Write this.RunAtomicAsync(async () => await {0}(...)).",
        "Reliability",
        DiagnosticSeverity.Error,
        isEnabledByDefault: true);

    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => [s_rule];

    public override void Initialize(AnalysisContext context)
    {
        context.EnableConcurrentExecution();
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.RegisterSymbolStartAction(CheckType, SymbolKind.NamedType);
    }

    private static void CheckType(SymbolStartAnalysisContext start)
    {
        var type = (INamedTypeSymbol)start.Symbol;
        ConcurrentBag<MethodUse> uses = [];
        start.RegisterOperationAction(found =>
        {
            // A nested type is checked by itself.
            if (!SymbolEqualityComparer.Default.Equals(found.ContainingSymbol.ContainingType, type)) return;
            var use = new MethodUse(found.Operation, found.ContainingSymbol);
            if (use.MayBeOfOwnCode(type)) uses.Add(use);
        }, OperationKind.Invocation, OperationKind.MethodReference);
        start.RegisterSymbolEndAction(end =>
        {
            var code = new AtomicCode(type, [.. uses]);
            foreach (MethodUse use in uses.Where(AtomicCode.IsDirectCall).Where(use => !code.Contains(use)))
                end.ReportDiagnostic(Diagnostic.Create(s_rule, use.Operation.Syntax.GetLocation(), use.Method.Name));
        });
    }
}
