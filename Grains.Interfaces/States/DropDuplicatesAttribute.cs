namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Says that the sets anywhere in a state of this class may drop the duplicates of the lists that they once
/// were.</summary>
/// <remarks>Without this attribute, a state with such duplicates can be read, but its write is refused.</remarks>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct)]
public sealed class DropDuplicatesAttribute : Attribute;
