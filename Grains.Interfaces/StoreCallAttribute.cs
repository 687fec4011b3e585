using System.Reflection;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>What a method of the store's grain interfaces does.</summary>
internal enum CallKind
{
    /// <summary>It changes nothing, so every token may call it, and it is safe to repeat.</summary>
    Read,

    /// <summary>It changes data, or needs the same trust. An application's token may call it.</summary>
    Write,

    /// <summary>It carries batches, whose content decides which token it needs.</summary>
    Batches,

    /// <summary>Only administrators and silos may call it.</summary>
    Administration,
}

/// <summary>
/// Declares the kind of a method of the store's grain interfaces. The gateway's access rules and a client's failover
/// both follow it.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class StoreCallAttribute(CallKind kind) : Attribute
{
    public CallKind Kind => kind;

    /// <summary>A method without the attribute is closed to applications, and is never repeated.</summary>
    public static CallKind KindOf(MethodInfo method) =>
        method.GetCustomAttribute<StoreCallAttribute>()?.Kind ?? CallKind.Administration;
}
