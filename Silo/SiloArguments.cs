using System.CommandLine;
using Orleans.Raft.Server;

namespace Orleans.Raft.Silo;

/// <summary>The command line of a silo. Its options become configuration, which <see cref="SiloSettings"/> reads and
/// checks.</summary>
internal sealed class SiloArguments
{
    private readonly List<(string Key, Func<ParseResult, string?> Value)> _settings = [];
    private readonly Option<bool> _verbose = new("--verbose") { Description =
        "Log elections, activations and similar events to standard error." };

    public SiloArguments()
    {
        foreach (Setting setting in SiloSettings.All.Where(setting => !setting.IsSecret))
        {
            (string key, string name, string? description) = (setting.Key, setting.Option, setting.Help);
            if (setting.IsFlag)
            {
                var flag = new Option<bool>(name) { Description = description };
                // An explicit false is passed on too, so that it overrides the environment and the configuration file.
                _settings.Add((key, parsed => parsed.GetResult(flag) is not { Implicit: false } ? null
                    : parsed.GetValue(flag) ? "true" : "false"));
                Root.Options.Add(flag);
                continue;
            }
            var option = new Option<string?>(name) { Description = description };
            _settings.Add((key, parsed => parsed.GetValue(option)));
            Root.Options.Add(option);
            if (key is "Database" or "Slots") InitDatabase.Options.Add(option);
            if (key == "Slots") AcceptDatabase.Options.Add(option);
        }
        Root.Options.Add(_verbose);
        foreach (Setting secret in SiloSettings.All.Where(setting => setting.IsSecret))
            Root.Options.Add(RefuseSecret(secret));
        AcceptDatabase.Arguments.Add(SlotToAccept);
        Root.Subcommands.Add(InitDatabase);
        Root.Subcommands.Add(AcceptDatabase);
    }

    public RootCommand Root { get; } = new("Orleans.Raft: a silo that stores replicas. Prints 'ready NAME' once all "
        + "its groups have a leader.");

    public Command InitDatabase { get; } = new("init-database", "Creates, upgrades and checks what silos need in the "
        + "database that --clustering postgresql uses, and in those of --slots. It may be repeated at any time.");

    public Command AcceptDatabase { get; } = new("accept-database", "Accepts the server that a slot's connection leads to "
        + "now as the slot's own. Do this only if that server has all acknowledged writes, as a synchronous standby has.");

    public Argument<string> SlotToAccept { get; } = new("slot") { Description = "The slot's name." };

    /// <summary>The options that were given, as configuration.</summary>
    public IEnumerable<KeyValuePair<string, string?>> Read(ParseResult parsed)
    {
        foreach ((string key, Func<ParseResult, string?> value) in _settings)
            if (value(parsed) is { } text) yield return new($"{SiloSettings.Section}:{key}", text);
        if (parsed.GetValue(_verbose)) yield return new("Logging:LogLevel:Orleans.Raft", "Debug");
    }

    /// <summary>Makes a hidden option that refuses a secret on the command line. Without it, the parser would print the
    /// secret as an unknown argument.</summary>
    private static Option<string> RefuseSecret(Setting secret)
    {
        var option = new Option<string>(secret.Option) { Hidden = true };
        option.Validators.Add(result => result.AddError($"{option.Name} would show the secret to other users of this "
            + $"machine; use {option.Name}-file, or {SiloSettings.Section}__{secret.Key} in the environment."));
        return option;
    }
}
