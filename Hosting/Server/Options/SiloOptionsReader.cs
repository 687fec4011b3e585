using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Raft.States;

namespace Orleans.Raft.Server;

/// <summary>Reads and checks a silo's options. Unlike .NET's binder it reports all bad values at once.</summary>
internal sealed class SiloOptionsReader(IConfiguration configuration, IServiceCollection? services = null)
    : IConfigureOptions<OrleansRaftSiloOptions>, IValidateOptions<OrleansRaftSiloOptions>
{
    /// <summary>The settings that the <c>Silo</c> program does not have.</summary>
    private static readonly Setting<OrleansRaftSiloOptions>[] s_ofApplications =
        [new("Instance"), new("Recovering")];

    /// <summary>Reads what an application and the <c>Silo</c> program share.</summary>
    public static void ReadShared(IConfigurationSection section, OrleansRaftSiloOptions options)
    {
        Read(SharedSettings.All, section, options);
        BackupOptionsReader.Read(section, options);
    }

    public void Configure(OrleansRaftSiloOptions options)
    {
        IConfigurationSection section = configuration.GetSection(OrleansRaftSiloOptions.Section);
        ReadShared(section, options);
        Read(s_ofApplications, section, options);
        options.ReadProblems.AddRange(CopySection.DescribeUnread(configuration, services));
        options.ReadProblems.AddRange(DescribeUnknownKeys(section, [.. BackupOptionsReader.Keys,
            .. OrleansRaftSiloSecurityOptions.Keys, .. SharedSettings.All.Concat(s_ofApplications).Select(s => s.Key),
            CopySection.Key, .. RehearsalSettings.Keys, TypeComparison.AcceptKey, ReplacementRules.Key]));
        if (section[RehearsalSettings.SourceKey] is not null && services?.Has<RehearsalSettings>() == false)
            options.ReadProblems.Add(
                $"{section.Path}:{RehearsalSettings.SourceKey} must be set before UseOrleans is called.");
    }

    public ValidateOptionsResult Validate(string? name, OrleansRaftSiloOptions options)
    {
        if (options.Validate() is not { Count: > 0 } problems) return ValidateOptionsResult.Success;
        // The silo would report these only at its next start.
        string? misspelt = MisspeltSettings.FindRefusal(configuration, options);
        return ValidateOptionsResult.Fail(string.Join(" ", misspelt is null ? problems : [.. problems, misspelt]));
    }

    private static void Read(IEnumerable<Setting<OrleansRaftSiloOptions>> settings, IConfigurationSection section,
        OrleansRaftSiloOptions options) =>
        options.ReadProblems.AddRange(settings.Select(setting => setting.Read(section, options)).OfType<string>());

    /// <summary>If "Seeds" were misspelt and ignored, the silo would form a cluster of its own.</summary>
    private static IEnumerable<string> DescribeUnknownKeys(IConfigurationSection section, List<string> keys) =>
        section.GetChildren().Where(setting => !keys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
            .Select(setting => $"{setting.Path} is not a setting; the settings are {string.Join(", ", keys)}.");
}
