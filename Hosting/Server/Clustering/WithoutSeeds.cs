namespace Orleans.Raft.Server;

/// <summary>A test cluster registers this first. Its own clustering then stays, whatever the application calls.</summary>
internal sealed class WithoutSeeds;
