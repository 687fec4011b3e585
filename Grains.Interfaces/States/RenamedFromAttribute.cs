namespace Orleans.Raft.Grains.Interfaces;

/// <summary>Says that a member of a stored class or enum had another name, so that it gets the values that were stored
/// under that name.</summary>
/// <remarks>A member that keeps its <c>[Id]</c> does not need this attribute.</remarks>
/// <param name="names">The names under which the member was stored.</param>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field | AttributeTargets.Parameter, Inherited = false)]
public sealed class RenamedFromAttribute(params string[] names) : Attribute
{
    /// <summary>The names under which the member was stored.</summary>
    public IReadOnlyList<string> Names => names;
}
