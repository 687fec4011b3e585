using Orleans.Raft.Node;
using Orleans.Raft.PostgreSql;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Hosts.Tests;

/// <summary>
/// A test that needs several simulated hosts. If this machine cannot simulate them, the test is skipped with the
/// reason.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public class HostsFactAttribute : ProbingFactAttribute
{
    private static readonly Lazy<string?> s_obstacle = new(HostNetwork.FindObstacle);

    public override string? Probe() => s_obstacle.Value is { } obstacle ? $"Hosts cannot be simulated on this machine: {obstacle}" : null;
}

/// <summary>A test that also needs a PostgreSQL server on one of the hosts.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresHostsFactAttribute : HostsFactAttribute
{
    public PostgresHostsFactAttribute()
    {
        if (!PostgresServer.IsAvailable(out string reason)) Skip = reason;
    }
}
