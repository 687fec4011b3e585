namespace Orleans.Raft.Extensions;

/// <summary>Options of the distributed cache.</summary>
public sealed class OrleansRaftCacheOptions
{
    /// <summary>Processes with the same instance name share their entries. Default <c>default</c>.</summary>
    public string InstanceName { get; set; } = "default";

    /// <summary>The largest value that an entry may have: 1 byte to 256 MiB. Default 16 MiB.</summary>
    public int MaxValueBytes { get; set; } = 16 << 20;

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (string.IsNullOrEmpty(InstanceName)) problems.Add("InstanceName is empty; the cache needs a name.");
        if (MaxValueBytes is < 1 or > 256 << 20)
            problems.Add($"MaxValueBytes is {MaxValueBytes}; it must be 1 byte to 256 MiB.");
        return problems;
    }
}
