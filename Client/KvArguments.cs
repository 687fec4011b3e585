using System.CommandLine;
using Microsoft.Extensions.Configuration;
using Npgsql;
using Orleans.Raft.CommandLine;
using Orleans.Raft.Common;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Client;

/// <summary>The parsed command line of the <c>kv</c> tool.</summary>
/// <param name="Database">The connection string of the database that lists the gateways; null to use
/// <paramref name="Gateways"/>.</param>
/// <param name="Command">A command of the shell and its arguments; empty for the shell itself.</param>
/// <param name="Security">The options for TLS and the token, as configuration.</param>
internal sealed record KvRequest(IReadOnlyList<HostAddress> Gateways, string? Database, string ClusterId,
    int ConnectWithinSeconds, int TimeoutSeconds, bool NoColor, bool Verbose, IReadOnlyList<string> Command,
    IReadOnlyList<KeyValuePair<string, string?>> Security)
{
    /// <summary>The seeds that list the gateways; null if the environment names none, or an option overrides them.
    /// <see cref="Gateways"/> then has those of the seeds' own hosts.</summary>
    public IReadOnlyList<HostAddress>? Seeds { get; init; }
}

/// <summary>The command line of the <c>kv</c> tool.</summary>
internal sealed class KvArguments
{
    /// <summary>The environment variable with the database's connection string. Silos read the same one.</summary>
    public const string DatabaseVariable = "OrleansRaft__Database";

    public const string SeedsVariable = "OrleansRaft__Seeds";

    /// <summary>The environment variable with the default of <c>--timeout</c>.</summary>
    public const string TimeoutVariable = "ORLEANS_RAFT_KV_TIMEOUT";

    public const string DefaultGateways = "127.0.0.1:30000,127.0.0.1:30001,127.0.0.1:30002";

    private const int MostSeconds = 3600;

    private readonly Option<string> _gateways = new("--gateways") { Description =
        "The gateways of silos, comma-separated: hosts, each with its port unless that is 30000. "
            + $"Without this option, the seeds in {SeedsVariable} are asked, if that is set.",
        DefaultValueFactory = _ => DefaultGateways };
    private readonly Option<string> _database = new("--database") { Description =
        "Instead of --gateways: a connection string for Npgsql of the database by which the silos find each other. "
            + "Other users of this machine can see command lines, so a password is safer in the environment: "
            + $"{DatabaseVariable}, which is used if neither option is given." };
    private readonly Option<string> _clusterId = new("--cluster-id") { Description = "Name of the Orleans cluster.",
        DefaultValueFactory = _ => "orleans-raft" };
    private readonly Option<int> _connectWithin = StrictCommandLine.Seconds("--connect-within", 60, 1, MostSeconds, DurationText.ParseSeconds,
        "The longest time that connecting may take, in seconds or as 5m. Refused connections are retried for 5 s at most.");
    private readonly Option<int> _timeout = StrictCommandLine.Seconds("--timeout", 5, 1, MostSeconds, DurationText.ParseSeconds,
        $"The longest time that one call to the store may take, in seconds or as 1m. {TimeoutVariable} changes the default.");
    private readonly Option<bool> _noColor = new("--no-color") { Description = "No colours on a terminal." };
    private readonly Option<bool> _verbose = new("--verbose") { Description =
        "Log what Orleans' client does to standard error." };
    private readonly Argument<string[]> _command = new("command") { Description =
        "A command of the shell and its arguments, such as: put a 1. Without a command, the shell starts.",
        Arity = ArgumentArity.ZeroOrMore };
    private readonly KvSecurityOptions _security = new();

    public KvArguments()
    {
        // The parser treats an unknown option as the command. Its value is not shown, because it may be a secret.
        _command.Validators.Add(result =>
        {
            if (result.Tokens is [{ Value: ['-', ..] unknown }, ..])
                result.AddError(
                    $"There is no option {unknown.Split('=', ':')[0]}. A command's own options come after its name.");
        });
        Root = new RootCommand("kv: the shell of Orleans.Raft over a cluster of silos.")
        {
            _gateways, _database, _clusterId, _connectWithin, _timeout, _noColor, _verbose, _command,
        };
        foreach (Option option in _security.Options) Root.Options.Add(option);
        ProgramHelp.Extend(Root, () => HelpCommand.Overview(isEmbedded: false, hasHeadings: !Console.IsOutputRedirected),
            "kv [options] [<command>...]");
    }

    public RootCommand Root { get; }

    /// <summary>
    /// Inserts <c>--</c> before the shell command, so that later options, as in <c>bench --clients 8</c>, are passed to
    /// the command instead of being parsed by the tool. The tool's own options among them move before it.
    /// </summary>
    public string[] Split(string[] arguments)
    {
        int at = 0;
        while (at < arguments.Length && arguments[at].StartsWith('-'))
        {
            if (arguments[at] == "--") return arguments;
            at += TakesValue(arguments[at]) ? 2 : 1;
        }
        if (at >= arguments.Length) return arguments;
        List<string> own = [.. arguments[..at]], words = [arguments[at]];
        OptionSpec[] ofCommand = [.. CommandTable.All.Where(command => command.Name == words[0]).SelectMany(command => command.AllOptions)];
        for (at++; at < arguments.Length && arguments[at] != "--";)
        {
            string word = arguments[at], name = word.Split('=')[0];
            bool isOwn = !Array.Exists(ofCommand, option => $"--{option.Name}" == name)
                && Root.Options.Any(option => option.Name == name && option.Action is null);
            bool hasValue = isOwn ? TakesValue(word) : Array.Exists(ofCommand, option => $"--{option.Name}" == word && option.TakesValue);
            // Without its value, the tool's option would take the separator for one.
            if (hasValue && at + 1 == arguments.Length) break;
            (isOwn ? own : words).AddRange(arguments[at..(at += hasValue ? 2 : 1)]);
        }
        return [.. own, "--", .. words, .. arguments[at..]];
    }

    public bool StartsShell(ParseResult parsed) => parsed.GetValue(_command) is null or [];

    /// <exception cref="ArgumentException">An option is invalid; the message says why.</exception>
    public KvRequest Read(ParseResult parsed)
    {
        string clusterId = parsed.GetValue(_clusterId)!;
        if (string.IsNullOrWhiteSpace(clusterId))
            throw new ArgumentException($"--cluster-id is '{clusterId}'; give the cluster's name.");
        bool areGatewaysGiven = parsed.GetResult(_gateways) is { Implicit: false };
        string? database = parsed.GetValue(_database);
        if (database is not null && areGatewaysGiven)
            throw new ArgumentException("--gateways and --database are two ways to find the silos; give one of them.");
        if (!areGatewaysGiven) database ??= Environment.GetEnvironmentVariable(DatabaseVariable);
        HostAddress[]? seeds = areGatewaysGiven || database is not null ? null : ReadSeeds();
        HostAddress[] gateways = seeds is null
            ? ParseGateways(parsed.GetValue(_gateways)!)
            : [.. seeds.Select(SeedGateways.GuessGateway).Distinct()];
        return new KvRequest(gateways, CheckDatabase(database), clusterId,
            parsed.GetValue(_connectWithin), ReadTimeout(parsed), parsed.GetValue(_noColor), parsed.GetValue(_verbose),
            parsed.GetValue(_command) ?? [], [.. _security.Read(parsed)]) { Seeds = seeds };
    }

    /// <exception cref="ArgumentException">A seed is invalid.</exception>
    private static HostAddress[]? ReadSeeds()
    {
        IConfiguration environment = new ConfigurationBuilder().AddEnvironmentVariables().Build();
        string? list = environment.GetSection("OrleansRaft:Seeds").ReadList();
        try
        {
            return string.IsNullOrWhiteSpace(list) ? null : HostAddress.ParseSeeds(list);
        }
        catch (ArgumentException failure)
        {
            throw new ArgumentException($"{SeedsVariable}: {failure.Message}", failure);
        }
    }

    private int ReadTimeout(ParseResult parsed)
    {
        if (parsed.GetResult(_timeout) is { Implicit: false }
            || Environment.GetEnvironmentVariable(TimeoutVariable) is not { Length: > 0 } text)
            return parsed.GetValue(_timeout);
        return DurationText.ParseSeconds(text) is <= MostSeconds and int seconds
            ? seconds
            : throw new ArgumentException($"{TimeoutVariable} is '{text}'; it must be 1 to {MostSeconds} seconds.");
    }

    /// <exception cref="ArgumentException">A gateway is invalid.</exception>
    internal static HostAddress[] ParseGateways(string list)
    {
        try
        {
            return HostAddress.ParseGateways(list);
        }
        catch (ArgumentException failure)
        {
            throw new ArgumentException($"--gateways: {failure.Message}", failure);
        }
    }

    private bool TakesValue(string name) =>
        Root.Options.Any(option => option.Name == name && option.Arity.MinimumNumberOfValues > 0);

    /// <summary>Checks a connection string. Messages do not contain it, because it may hold a password.</summary>
    private static string? CheckDatabase(string? database)
    {
        if (database is null) return null;
        try
        {
            if (!string.IsNullOrWhiteSpace(new NpgsqlConnectionStringBuilder(database).Host)) return database;
        }
        // Do not show Npgsql's message. It quotes the unknown keyword, which may really be the rest of a password that
        // contains a semicolon.
        catch (Exception failure) when (failure is ArgumentException or FormatException or KeyNotFoundException)
        {
            throw new ArgumentException("--database is not an Npgsql connection string: check its keywords and values, "
                + "and put a password with a semicolon in quotes.");
        }
        throw new ArgumentException("--database names no Host; write Npgsql's connection string, such as "
            + "'Host=db;Username=raft;Database=raft'.");
    }
}
