using Microsoft.Extensions.Configuration;
using Orleans.Configuration;

namespace Orleans.Raft.Common;

/// <summary>Settings that silos and clients must interpret in the same way.</summary>
internal static class SeedConfiguration
{
    /// <summary>Names a cluster that the application has not named. The Silo program and the kv tool use the same name,
    /// so they all work together without a setting.</summary>
    public static void NameCluster(ClusterOptions cluster)
    {
        if (cluster.ClusterId == ClusterOptions.DefaultClusterId) cluster.ClusterId = "orleans-raft";
    }

    /// <summary>Reads a comma-separated text or a JSON array, and returns it comma-separated; null if the setting is
    /// not set.</summary>
    public static string? ReadList(this IConfigurationSection setting) =>
        setting.Value ?? (setting.Exists() ? string.Join(',', setting.GetChildren().Select(item => item.Value)) : null);
}
