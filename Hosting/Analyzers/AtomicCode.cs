using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Orleans.Raft.Analyzers;

/// <summary>Tells which code of one type runs only inside an atomic call.</summary>
/// <remarks>
/// That is an atomic method, a function that is passed to <c>RunAtomicAsync</c>, and a private method or a local
/// function that only such code calls. Any other lambda could run later, as a timer's does, unless LINQ or a collection
/// gets it.
/// </remarks>
/// <param name="uses">All that the type's code makes of its own methods.</param>
internal sealed class AtomicCode(INamedTypeSymbol type, MethodUse[] uses)
{
    private const string Attribute = "Orleans.Raft.Grains.Interfaces.AtomicAttribute";

    /// <summary>Whether the use reaches an atomic method without a message.</summary>
    public static bool IsDirectCall(MethodUse use)
    {
        if (use.Receiver?.Type is not INamedTypeSymbol receiver) return false;
        // A value of an interface's type is a grain reference, except for "this" in a default implementation.
        if (receiver.TypeKind == TypeKind.Interface)
            return use.Receiver is IInstanceReferenceOperation && HasAttribute(use.Method);
        // A test's stand-in for a grain implements the interface too.
        bool isGrain = receiver.AllInterfaces.Any(contract => contract.ToDisplayString() == "Orleans.IGrainBase");
        return isGrain && (HasAttribute(use.Method) || IsAtomicIn(receiver, use.Method));
    }

    public bool Contains(MethodUse use) => Contains(use, new(SymbolEqualityComparer.Default));

    private static bool HasAttribute(ISymbol method) =>
        method.GetAttributes().Any(attribute => attribute.AttributeClass?.ToDisplayString() == Attribute);

    private static bool IsAtomicIn(INamedTypeSymbol grain, IMethodSymbol method) => grain.AllInterfaces
        .SelectMany(contract => contract.GetMembers()).Where(HasAttribute)
        .Select(grain.FindImplementationForInterfaceMember).OfType<IMethodSymbol>()
        .Any(implementation => SymbolEqualityComparer.Default.Equals(RootOf(implementation), RootOf(method)));

    /// <summary>The method that begins a chain of overrides.</summary>
    private static IMethodSymbol RootOf(IMethodSymbol method) =>
        method.OverriddenMethod is { } overridden ? RootOf(overridden) : method.OriginalDefinition;

    /// <summary>The method that gets a lambda or a method group as its argument; null if none does.</summary>
    private static IMethodSymbol? FindTaker(IOperation function) =>
        function.Parent is IDelegateCreationOperation { Parent: IArgumentOperation argument }
            ? (argument.Parent as IInvocationOperation)?.TargetMethod
            : null;

    private static bool OpensAtomicCall(IMethodSymbol? taker) =>
        taker is { Name: "RunAtomicAsync", ContainingType.Name: "OrleansRaftCommitExtensions" };

    private static bool RunsInPlace(IMethodSymbol? taker) =>
        taker?.ContainingNamespace.ToDisplayString() is "System.Linq" or "System.Collections.Generic";

    /// <param name="callers">The methods that are already being examined, so that a recursion ends.</param>
    private bool Contains(MethodUse use, HashSet<IMethodSymbol> callers)
    {
        for (IOperation? outer = use.Operation; outer is not null; outer = outer.Parent)
        {
            if (outer is ILocalFunctionOperation local) return IsCalledOnlyInside(local.Symbol, callers);
            bool isDelegate = outer is IAnonymousFunctionOperation or IMethodReferenceOperation;
            if (isDelegate && OpensAtomicCall(FindTaker(outer))) return true;
            if (isDelegate && !RunsInPlace(FindTaker(outer))) return false;
        }
        if (use.Member is not IMethodSymbol method) return false;
        if (HasAttribute(method) || IsAtomicIn(type, method)) return true;
        bool isHelper = method is { DeclaredAccessibility: Accessibility.Private, MethodKind: MethodKind.Ordinary };
        return isHelper && IsCalledOnlyInside(method, callers);
    }

    private bool IsCalledOnlyInside(IMethodSymbol method, HashSet<IMethodSymbol> callers)
    {
        if (!callers.Add(method)) return true;
        MethodUse[] calls =
            Array.FindAll(uses, use => SymbolEqualityComparer.Default.Equals(use.Method.OriginalDefinition, method));
        return calls.Length > 0 && Array.TrueForAll(calls, call => Contains(call, callers));
    }
}
