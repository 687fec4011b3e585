using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>No argument of this grain method may be null. A call with a null argument fails at the caller and is not
/// sent.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[AttributeUsage(AttributeTargets.Method)]
[InvokableBaseType(typeof(GrainReference), typeof(Task), typeof(RequestWithoutNull))]
public sealed class NullRefusedAttribute : Attribute;

/// <summary>A call of a method with <see cref="NullRefusedAttribute"/>. Orleans runs it as a filter before it sends the
/// call.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SerializerTransparent]
public abstract class RequestWithoutNull : TaskRequest, IOutgoingGrainCallFilter
{
    Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        RefuseNull();
        CallSizes.Check(this);
        return context.Invoke();
    }

    /// <summary>The index of the first argument that is null; null if there is none.</summary>
    internal int? FindNull()
    {
        for (int i = 0; i < GetArgumentCount(); i++)
            if (GetArgument(i) is null) return i;
        return null;
    }

    internal void RefuseNull()
    {
        if (FindNull() is not { } index) return;
        string? name = GetMethod().GetParameters()[index].Name;
        throw new KvGrainException("BadArgument", $"{GetMethodName()} was called with null as its '{name}'; nothing was sent. " + name switch
        {
            "key" => "A key has at least 1 byte.",
            "writes" => "A batch has at least one write.",
            _ => "Pass an empty array for an empty value; Delete removes a key.",
        });
    }
}
