using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using Orleans.Raft.Seeds;

namespace Orleans.Raft.Server;

/// <summary>Reads and checks a silo's options. Unlike .NET's binder it reports all bad values at once.</summary>
internal sealed class SiloOptionsReader(IConfiguration configuration)
    : IConfigureOptions<OrleansRaftSiloOptions>, IValidateOptions<OrleansRaftSiloOptions>
{
    public void Configure(OrleansRaftSiloOptions options)
    {
        IConfigurationSection section = configuration.GetSection(OrleansRaftSiloOptions.Section);
        List<string> keys = [.. BackupOptionsReader.Keys, .. OrleansRaftSiloSecurityOptions.Keys];
        options.Seeds = Text(nameof(options.Seeds));
        options.DataDirectory = Text(nameof(options.DataDirectory)) ?? options.DataDirectory;
        options.Name = Text(nameof(options.Name));
        options.Instance = Number(nameof(options.Instance)) ?? 0;
        options.Address = Text(nameof(options.Address));
        options.SiloPort = Number(nameof(options.SiloPort));
        options.GatewayPort = Number(nameof(options.GatewayPort));
        options.SeedPort = Number(nameof(options.SeedPort));
        options.SeedEpoch = Number(nameof(options.SeedEpoch));
        options.Recovering = Flag(nameof(options.Recovering));
        options.Zone = Text(nameof(options.Zone));
        options.Replicas = Number(nameof(options.Replicas));
        options.Nodes = Text(nameof(options.Nodes));
        options.MemoryLimit = Number(nameof(options.MemoryLimit));
        ReadEngine(options, Text(nameof(options.Engine)));
        options.StoresData = Flag(nameof(options.StoresData), otherwise: true);
        options.FirstSilos = Number(nameof(options.FirstSilos));
        options.GoneAfter = Number(nameof(options.GoneAfter));
        options.ForgetAfter = Number(nameof(options.ForgetAfter));
        options.RefuseEmptyDisk = Flag(nameof(options.RefuseEmptyDisk));
        options.StopWithin = Number(nameof(options.StopWithin));
        BackupOptionsReader.Read(section, options);
        options.ReadProblems.AddRange(DescribeUnknownKeys(section, keys));

        string? Text(string key)
        {
            keys.Add(key);
            return section.GetSection(key).ReadList();
        }

        bool Flag(string key, bool otherwise = false)
        {
            if (Text(key) is not { } text) return otherwise;
            if (!bool.TryParse(text, out bool flag))
                options.ReadProblems.Add(OrleansRaftSiloOptions.Describe(key, text, "true or false"));
            return flag;
        }

        int? Number(string key)
        {
            if (Text(key) is not { } text) return null;
            if (int.TryParse(text, CultureInfo.InvariantCulture, out int number)) return number;
            options.ReadProblems.Add(OrleansRaftSiloOptions.Describe(key, text, "a whole number"));
            return null;
        }
    }

    public ValidateOptionsResult Validate(string? name, OrleansRaftSiloOptions options) =>
        options.Validate() is { Count: > 0 } problems
            ? ValidateOptionsResult.Fail(string.Join(" ", problems))
            : ValidateOptionsResult.Success;

    private static void ReadEngine(OrleansRaftSiloOptions options, string? name)
    {
        options.Engine = name is null ? null : OrleansRaftSiloOptions.FindEngine(name);
        if (name is null || options.Engine is not null) return;
        options.ReadProblems.Add(
            OrleansRaftSiloOptions.Describe(nameof(options.Engine), name, OrleansRaftSiloOptions.EngineRule));
    }

    /// <summary>If "Seeds" were misspelt and ignored, the silo would form a cluster of its own.</summary>
    private static IEnumerable<string> DescribeUnknownKeys(IConfigurationSection section, List<string> keys) =>
        section.GetChildren().Where(setting => !keys.Contains(setting.Key, StringComparer.OrdinalIgnoreCase))
            .Select(setting => $"{setting.Path} is not a setting; the settings are {string.Join(", ", keys)}.");
}
