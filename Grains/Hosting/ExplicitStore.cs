namespace Orleans.Raft.Grains;

/// <summary>Marks a silo that calls <c>AddOrleansRaft</c>. Such a silo chooses its own name.</summary>
internal sealed class ExplicitStore;
