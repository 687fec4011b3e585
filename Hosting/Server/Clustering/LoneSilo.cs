using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Raft.Server;

/// <summary>Says why a silo without seeds runs alone, and stops one that was meant to have seeds.</summary>
internal sealed partial class LoneSilo(IOptions<OrleansRaftSiloOptions> options, SiloFolder folder,
    ILogger<LoneSilo> logger, IConfiguration? configuration = null)
{
    private const string Variable = "OrleansRaft__Seeds";

    private const string Unread = $"The environment variable {Variable} is set, but this host's configuration does not "
        + "read the environment. Build the host with Host.CreateApplicationBuilder, or call "
        + "ConfigureAppConfiguration(configuration => configuration.AddEnvironmentVariables()) before UseOrleans.";

    private const string OwnStore = "This silo already has a store. If it has run alone, no other silo has that data: "
        + "back it up first, or remove the variable to keep running alone.";

    /// <summary>Tests replace the environment.</summary>
    public Func<string, string?> ReadVariable { private get; init; } = Environment.GetEnvironmentVariable;

    /// <exception cref="OrleansConfigurationException">The silo would form a store of its own by mistake.</exception>
    public void Check()
    {
        if (configuration is not null && MisspeltSettings.FindRefusal(configuration, options.Value) is { } refusal)
            throw new OrleansConfigurationException(refusal);
        if (options.Value.Seeds is not null) return;
        if (options.Value.Instance > 0 && !folder.HasStore) LogNewInstance(logger, options.Value.Instance, folder.StoreDirectory);
        if (string.IsNullOrEmpty(ReadVariable(Variable) ?? ReadVariable($"{Variable}__0"))
            || configuration?.GetSection("OrleansRaft:Seeds").Exists() == true)
            LogAlone(logger, folder.StoreDirectory);
        else if (folder.HasStore) throw new OrleansConfigurationException($"{Unread} {OwnStore}");
        else throw new OrleansConfigurationException($"{Unread} Without seeds, this silo would form a store alone.");
    }

    [LoggerMessage(504, LogLevel.Information, "This silo runs alone, because OrleansRaft:Seeds is not set. The only "
        + "copy of its data is in {Directory}.")]
    private static partial void LogAlone(ILogger logger, string directory);

    [LoggerMessage(664, LogLevel.Warning, "OrleansRaft:Instance is {Instance}, so this silo begins a new store in {Directory}, "
        + "without the data of any other instance. To use the first instance's data, stop it and leave out the setting.")]
    private static partial void LogNewInstance(ILogger logger, int instance, string directory);
}
