using Orleans.Raft.Server;

namespace Orleans.Placement;

/// <summary>
/// Activates a grain on the silo that leads the group of its first state, which saves each write a message. Until the
/// class's states fill two groups for each silo, the silo's default placement applies.
/// <c>UseOrleansRaftStatePlacement</c> does this for all classes.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
public sealed class StatePlacementAttribute() : PlacementAttribute(new StatePlacement());
