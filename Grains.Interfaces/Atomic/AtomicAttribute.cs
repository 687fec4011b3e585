namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Makes a method of a grain interface all or nothing, and exactly once. When the method returns, the states that it
/// has changed and everything that it has staged are stored in one commit, and only then does the caller get the reply.
/// If it throws, the states are put back. After a lost silo or a lost reply, the caller repeats the call by itself.
/// </summary>
/// <remarks>
/// Calls to other grains, the grain's own fields and effects outside are not undone, and a repeat can cause them twice.
/// On a grain class, the attribute allows <c>RunAtomicAsync</c> in a grain that has no atomic method.
/// </remarks>
[AttributeUsage(AttributeTargets.Method | AttributeTargets.Class)]
[InvokableBaseType(typeof(GrainReference), typeof(Task), typeof(AtomicTaskRequest))]
[InvokableBaseType(typeof(GrainReference), typeof(Task<>), typeof(AtomicTaskRequest<>))]
[InvokableBaseType(typeof(GrainReference), typeof(ValueTask), typeof(AtomicValueTaskRequest))]
[InvokableBaseType(typeof(GrainReference), typeof(ValueTask<>), typeof(AtomicValueTaskRequest<>))]
public sealed class AtomicAttribute : Attribute;
