using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// A call of this grain method fails at the caller, and is not sent, if it is too large or commits the transaction of
/// a <c>Transact</c> callback.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[AttributeUsage(AttributeTargets.Method)]
[InvokableBaseType(typeof(GrainReference), typeof(Task<>), typeof(CheckedRequest<>))]
public sealed class CheckedCallAttribute : Attribute;

/// <summary>A call of a method with <see cref="CheckedCallAttribute"/>. Orleans runs it as a filter before it sends the
/// call.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SerializerTransparent]
public abstract class CheckedRequest<TResult> : TaskRequest<TResult>, IOutgoingGrainCallFilter
{
    Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        CallSizes.Check(this);
        if (GetArgumentCount() != 1 || GetArgument(0) is not KvTransaction transaction) return context.Invoke();
        transaction.RefuseIfOfCallback();
        return context.Invoke();
    }
}
