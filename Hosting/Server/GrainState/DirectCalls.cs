using System.Reflection;
using System.Runtime.CompilerServices;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>
/// Finds code of a grain class that calls one of its atomic methods directly, and is not atomic itself.
/// </summary>
/// <remarks>
/// Nothing would store or undo such a call. The package's analyser reports it while the class is compiled. This check
/// is for builds without that analyser, such as those with a project reference. It cannot tell which function is
/// passed to <c>RunAtomicAsync</c>, so it trusts every method that calls it.
/// </remarks>
internal sealed class DirectCalls
{
    private readonly Type[] _levels;
    private readonly MethodInfo[] _atomic;
    private readonly HashSet<(Module, int)> _seen = [];

    private DirectCalls(Type grain, IEnumerable<MethodInfo> atomicMethods)
    {
        _levels = [.. MemberIds.Levels(grain).Where(MemberIds.IsOwn)];
        _atomic = [.. atomicMethods.Select(method => ImplementationOf(method, grain).GetBaseDefinition())];
    }

    /// <param name="atomicMethods">Those of the grain's interfaces.</param>
    /// <returns>The first such call; null if there is none.</returns>
    public static (MethodInfo Caller, MethodInfo Called)? Find(Type grain, IEnumerable<MethodInfo> atomicMethods)
    {
        var search = new DirectCalls(grain, atomicMethods);
        foreach (MethodInfo method in search._levels.SelectMany(level => level.GetMethods(StateContracts.Declared)))
        {
            // A private method is virtual if it implements an interface.
            bool isCalledFromOutside = !method.IsPrivate || method.IsVirtual;
            if (isCalledFromOutside && !search.IsAtomic(method) && search.FindCalledBy(method) is { } called)
                return (method, called);
        }
        return null;
    }

    private static MethodInfo ImplementationOf(MethodInfo method, Type grain)
    {
        InterfaceMapping map = grain.GetInterfaceMap(method.DeclaringType!);
        return map.TargetMethods[Array.IndexOf(map.InterfaceMethods, method)];
    }

    /// <summary>The methods that a method calls, or makes a delegate of.</summary>
    private static MethodInfo[] ListUsedBy(MethodInfo method)
    {
        // The body of an asynchronous method lies in a class that the compiler has made.
        MethodInfo body = method.GetCustomAttribute<StateMachineAttribute>()?.StateMachineType
            .GetMethod(nameof(IAsyncStateMachine.MoveNext), StateContracts.Declared) ?? method;
        // A method that needs a missing assembly cannot be read, but it cannot run either.
        return ApplicationCode.ResultOf(
            () => MethodCode.Of(body).Select(instruction => instruction.Used).OfType<MethodInfo>().ToArray()) ?? [];
    }

    private static bool OpensAtomicCall(MethodInfo used) => used.DeclaringType == typeof(OrleansRaftCommitExtensions)
        && used.Name == nameof(OrleansRaftCommitExtensions.RunAtomicAsync);

    private MethodInfo? FindCalledBy(MethodInfo method)
    {
        if (!_seen.Add((method.Module, method.MetadataToken))) return null;
        MethodInfo[] used =
            Array.FindAll(ListUsedBy(method), one => IsOfClass(one.DeclaringType) || OpensAtomicCall(one));
        if (Array.Exists(used, OpensAtomicCall)) return null;
        return Array.Find(used, IsAtomic) ?? used.Select(FindCalledBy).FirstOrDefault(called => called is not null);
    }

    private bool IsAtomic(MethodInfo method) =>
        Array.Exists(_atomic, method.GetBaseDefinition().HasSameMetadataDefinitionAs);

    /// <summary>The compiler puts lambdas into nested classes.</summary>
    private bool IsOfClass(Type? type) =>
        type is not null && (Array.Exists(_levels, type.HasSameMetadataDefinitionAs) || IsOfClass(type.DeclaringType));
}
