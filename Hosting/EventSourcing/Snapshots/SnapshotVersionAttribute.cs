namespace Orleans.Raft.EventSourcing;

/// <summary>
/// Raise this version when events give another state than before, as after a fix of <c>TransitionState</c>. The event
/// store then ignores the snapshots of other versions, and applies all events again if they are still stored.
/// </summary>
/// <remarks>It belongs on a <c>JournaledGrain</c>, on the class of its state, or on a base class of either. A change of
/// the state's members needs no new version.</remarks>
/// <param name="version">A class without this attribute has the version 0.</param>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class SnapshotVersionAttribute(int version) : Attribute
{
    /// <summary>The version of the code that applies events.</summary>
    public int Version => version;
}
