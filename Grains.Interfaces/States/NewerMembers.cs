namespace Orleans.Raft.Grains.Interfaces;

/// <summary>What becomes of the members that a newer build has stored, when an older build replaces their object.
/// </summary>
public enum NewerMembers
{
    /// <summary>The new object is another one, so those members begin with their initial values.</summary>
    Drop,

    /// <summary>The new object is a changed copy, as <c>with</c> makes one, so those members keep their values.
    /// </summary>
    Keep,
}
