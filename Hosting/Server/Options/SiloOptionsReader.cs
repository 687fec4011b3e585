using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Reads and checks a silo's options. Unlike .NET's binder it reports all bad values at once.</summary>
internal sealed class SiloOptionsReader(IConfiguration configuration, IServiceCollection? services = null)
    : IConfigureOptions<OrleansRaftSiloOptions>, IValidateOptions<OrleansRaftSiloOptions>
{
    /// <summary>The <c>Silo</c> program needs none of the last three.</summary>
    private static readonly SharedSetting[] s_settings =
        [.. SharedSettings.All, new("Instance"), new("Recovering"), new("BeginEmpty")];

    public void Configure(OrleansRaftSiloOptions options)
    {
        IConfigurationSection section = configuration.GetSection(OrleansRaftSiloOptions.Section);
        foreach (SharedSetting setting in s_settings)
        {
            if (section.GetSection(setting.Key).ReadList() is { } text && setting.Read(text, options) is { } rule)
                options.ReadProblems.Add(OrleansRaftSiloOptions.Describe(setting.Key, text, rule));
        }
        BackupOptionsReader.Read(section, options);
        options.ReadProblems.AddRange(CopySection.DescribeUnread(configuration, services));
        options.ReadProblems.AddRange(DescribeUnknownKeys(section, [.. BackupOptionsReader.Keys,
            .. OrleansRaftSiloSecurityOptions.Keys, .. s_settings.Select(s => s.Key), CopySection.Key,
            .. RehearsalSettings.Keys]));
        if (section[RehearsalSettings.SourceKey] is not null && services?.Has<RehearsalSettings>() == false)
            options.ReadProblems.Add(
                $"{section.Path}:{RehearsalSettings.SourceKey} must be set before UseOrleans is called.");
    }

    public ValidateOptionsResult Validate(string? name, OrleansRaftSiloOptions options) =>
        options.Validate() is { Count: > 0 } problems
            ? ValidateOptionsResult.Fail(string.Join(" ", problems))
            : ValidateOptionsResult.Success;

    /// <summary>If "Seeds" were misspelt and ignored, the silo would form a cluster of its own.</summary>
    private static IEnumerable<string> DescribeUnknownKeys(IConfigurationSection section, List<string> keys) =>
        section.GetChildren().Where(setting => !keys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
            .Select(setting => $"{setting.Path} is not a setting; the settings are {string.Join(", ", keys)}.");
}
