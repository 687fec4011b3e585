namespace Orleans.Raft.Extensions;

/// <summary>Marks the grain calls that a promoted silo's start causes. All others wait for the end of that start.</summary>
internal static class StartPass
{
    /// <summary>The entry in Orleans' request context. It holds only for this start, so it must not be stored.</summary>
    public const string Key = "OrleansRaft.Start";
}
