namespace Orleans.Raft.Extensions;

/// <summary>Options of distributed locks and leader elections.</summary>
public sealed class OrleansRaftLockOptions
{
    /// <summary>Processes with the same instance name share their locks. Default <c>default</c>.</summary>
    public string InstanceName { get; set; } = "default";

    /// <summary>
    /// How long a lock stays held after its holder has died: 1 s to 1 day. A running holder renews its lock three times
    /// per lease. Default 10 s.
    /// </summary>
    public TimeSpan LeaseTime { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Returns a message for each invalid option; empty if all are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (string.IsNullOrEmpty(InstanceName)) problems.Add("InstanceName is empty; the locks need a name.");
        if (LeaseTime < TimeSpan.FromSeconds(1) || LeaseTime > TimeSpan.FromDays(1))
            problems.Add($"LeaseTime is {LeaseTime}; it must be 1 second to 1 day.");
        return problems;
    }
}
