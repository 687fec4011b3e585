using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Marks a grain method that version 0.1.0 does not have. A call that reaches a 0.1.0 silo fails with the code
/// <c>UpgradeNeeded</c>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[AttributeUsage(AttributeTargets.Method)]
[InvokableBaseType(typeof(GrainReference), typeof(Task<>), typeof(RequestForUpgradedSilo<>))]
public sealed class NeedsUpgradedSiloAttribute : Attribute;

/// <summary>A call of a method with <see cref="NeedsUpgradedSiloAttribute"/>. Orleans runs it as a filter around the
/// call.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SerializerTransparent]
public abstract class RequestForUpgradedSilo<TResult> : TaskRequest<TResult>, IOutgoingGrainCallFilter
{
    async Task IOutgoingGrainCallFilter.Invoke(IOutgoingGrainCallContext context)
    {
        try
        {
            await context.Invoke();
        }
        // Orleans generates a request type for each method, and a 0.1.0 silo fails to load the type of a newer method.
        catch (TypeLoadException failure) when (failure.Message.Contains(GetMethodName(), StringComparison.Ordinal))
        {
            throw new KvGrainException("UpgradeNeeded",
                $"{GetMethodName()} needs all nodes to run version 0.2.0 or later; nothing was changed.");
        }
    }
}
