using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Raft.Server;

/// <summary>
/// Marks a section <c>OrleansRaft:Copy:STORAGE</c> as used. The migration package registers one for each storage.
/// </summary>
internal sealed record CopySection(string SectionPath)
{
    public const string Key = "Copy", Path = $"{OrleansRaftSiloOptions.Section}:{Key}";

    /// <summary>Empty keys do not count, because that is how one source of settings clears another's keys.</summary>
    public static bool IsSet(IConfigurationSection section) =>
        section.AsEnumerable().Any(setting => !string.IsNullOrEmpty(setting.Value));

    /// <summary>If such a section were ignored, the operator would wait for a copy that never begins.</summary>
    public static IEnumerable<string> DescribeUnread(IConfiguration configuration, IServiceCollection? services)
    {
        IConfigurationSection all = configuration.GetSection(Path);
        if (!string.IsNullOrEmpty(all.Value)) return [$"{Path} takes no value. Set {Path}:STORAGE:Source."];
        string[] read = [.. (services ?? new ServiceCollection()).Where(service => service.ServiceType == typeof(CopySection))
            .Select(service => ((CopySection)service.ImplementationInstance!).SectionPath)];
        return all.GetChildren()
            .Where(section => IsSet(section) && !read.Contains(section.Path, StringComparer.OrdinalIgnoreCase))
            .Select(section => $"{section.Path} is set, but no grain storage '{section.Key}' has a migration. "
                + "If it has finished, remove the setting. To begin one, add the package Orleans.Raft.Migration "
                + $"and call MoveIntoOrleansRaft(\"{section.Key}\").");
    }
}
