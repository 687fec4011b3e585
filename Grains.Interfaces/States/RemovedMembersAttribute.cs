namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Names the members that a state's class has lost for good, so that the next write drops their values.
/// </summary>
/// <remarks>Without this attribute, a write keeps every stored member that the class lacks, because another build of
/// the application may have it.</remarks>
/// <param name="names">The names under which the members were stored.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class RemovedMembersAttribute(params string[] names) : Attribute
{
    /// <summary>The names under which the members were stored.</summary>
    public IReadOnlyList<string> Names => names;
}
