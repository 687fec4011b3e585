namespace Orleans.Raft.Web;

/// <summary>Who may use the dashboard and the API. Once one policy is set, a kind of request without its policy is refused.
/// </summary>
public sealed class OrleansRaftWebOptions
{
    /// <summary>The authorization policy for reading keys, states, the cluster's status and metrics.</summary>
    public string? ReadPolicy { get; set; }

    /// <summary>The authorization policy for changing keys and states.</summary>
    public string? WritePolicy { get; set; }

    /// <summary>The authorization policy for splits, merges, moves, drains and backups.</summary>
    public string? AdminPolicy { get; set; }

    /// <summary>
    /// The host names under which anonymous callers may use plain HTTP. IP addresses, <c>localhost</c> and names
    /// under <c>.localhost</c> always work.
    /// </summary>
    public IList<string> Hosts { get; } = [];
}
