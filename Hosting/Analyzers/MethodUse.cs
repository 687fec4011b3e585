using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Orleans.Raft.Analyzers;

/// <summary>A call of a method, or a delegate that is made of it.</summary>
/// <param name="member">The member of the type in whose code it stands.</param>
internal sealed class MethodUse(IOperation operation, ISymbol member)
{
    public IOperation Operation => operation;

    public ISymbol Member => member;

    public IMethodSymbol Method { get; } = operation is IInvocationOperation call
        ? call.TargetMethod
        : ((IMethodReferenceOperation)operation).Method;

    /// <summary>The object whose method it is, before any cast; null for a static method or a local function.</summary>
    public IOperation? Receiver
    {
        get
        {
            IOperation? receiver = operation is IInvocationOperation call
                ? call.Instance
                : ((IMethodReferenceOperation)operation).Instance;
            while (receiver is IConversionOperation cast) receiver = cast.Operand;
            return receiver;
        }
    }

    /// <summary>
    /// False for the methods of libraries, and for a unit test's calls of a grain in another assembly.
    /// </summary>
    public bool MayBeOfOwnCode(INamedTypeSymbol type) => Receiver is IInstanceReferenceOperation
        || SymbolEqualityComparer.Default.Equals(Method.ContainingAssembly, type.ContainingAssembly);
}
