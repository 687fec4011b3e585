namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Names the members that a state's class has lost for good, so that the next write drops their values.
/// </summary>
/// <remarks>Without this attribute, a write keeps every stored member that the class lacks, because another build of
/// the application may have it. An enum names its lost members in the same way, and a base class or an interface names
/// its lost subclasses by their full names.</remarks>
/// <param name="names">The names under which the members were stored.</param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum | AttributeTargets.Interface,
    Inherited = false)]
public sealed class RemovedMembersAttribute(params string[] names) : Attribute
{
    /// <summary>The names under which the members were stored.</summary>
    public IReadOnlyList<string> Names => names;
}
