namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Says what it means when a grain puts a new object of this class in the place of a stored one.</summary>
/// <remarks>The declaration is stored, so an older build obeys it for the members that it lacks. Without it, that
/// build's write is refused if one of those members has another value than its initial one.</remarks>
/// <param name="members">What becomes of the members that the writing build lacks.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, Inherited = false)]
public sealed class WhenReplacedAttribute(NewerMembers members) : Attribute
{
    /// <summary>What becomes of the members that the writing build lacks.</summary>
    public NewerMembers Members => members;
}
