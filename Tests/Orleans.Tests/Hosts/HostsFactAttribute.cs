using Orleans.Raft.PostgreSql;

namespace Orleans.Raft.Hosts.Tests;

/// <summary>
/// A test that needs several simulated hosts. If this machine cannot simulate them, the test is skipped with the
/// reason.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public class HostsFactAttribute : FactAttribute
{
    private static readonly Lazy<string?> s_obstacle = new(HostNetwork.FindObstacle);

    public HostsFactAttribute()
    {
        if (s_obstacle.Value is { } obstacle) Skip = $"Hosts cannot be simulated on this machine: {obstacle}";
    }
}

/// <summary>A test that also needs a PostgreSQL server on one of the hosts.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PostgresHostsFactAttribute : HostsFactAttribute
{
    public PostgresHostsFactAttribute()
    {
        if (Skip is null && !PostgresServer.IsAvailable(out string reason)) Skip = reason;
    }
}
