using System.CommandLine;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Raft.CommandLine;
using Orleans.Raft.KeyValue;
using Orleans.Raft.Shell;

namespace Orleans.Raft.Embedded;

/// <summary>The command line of the embedded host.</summary>
internal sealed class EmbeddedArguments
{
    private readonly Option<string> _data = new("--data") { Description = "The directory with the data of all nodes.",
        DefaultValueFactory = _ => "./data" };
    private readonly Option<int?> _nodes = new("--nodes") { Description =
        "How many nodes a new store has (default 3). An existing store keeps its nodes, and gets new ones if it has "
        + "fewer." };
    private readonly Option<int?> _groups = new("--groups") { Description =
        "How many Raft groups a new cluster has (default 4)." };
    private readonly Option<string?> _splitAt = new("--split-at") { Description =
        "The keys at which a new cluster's groups are divided, comma-separated and ascending, with the shell's "
        + "escapes." };
    private readonly Option<string?> _zones = new("--zones") { Description =
        "Where each node stands, such as its rack: comma-separated, in the order of the nodes, then for nodes that "
        + "join." };
    private readonly Option<int> _replicas = StrictCommandLine.Number("--replicas", 3, 1,
        FormationPlan.MaxReplicationFactor,
        "How many replicas each group has. Of 3 replicas any one may fail, of 5 any two.");
    private readonly Option<int?> _splitSize = StrictCommandLine.Number("--split-size", 1, 1 << 20,
        "The size of a group's keys and values above which it is split, in MiB (default 256 on disk, 64 in memory).");
    private readonly Option<int?> _mergeSize = StrictCommandLine.Number("--merge-size", 0, 1 << 19,
        "The size below which two neighbouring groups together are merged, in MiB; at most half of --split-size. "
        + "0: never. Without it, only empty groups and those split for load merge.");
    private readonly Option<int> _goneAfter = StrictCommandLine.Seconds("--gone-after", 600, 5, 1 << 30, DurationText.ParseSeconds,
        "After how many seconds without an answer a node's replicas are replaced.");
    private readonly Option<int> _moves = StrictCommandLine.Number("--moves", 4, 1, 1000,
        "How many replicas may move at the same time.");
    private readonly Option<bool> _noBalance = new("--no-balance") { Description =
        "A new cluster does not balance replicas and leaders until 'balance on'." };
    private readonly Option<bool> _noFlush = new("--no-fsync") { Description =
        "Acknowledge writes before they are on the disk: a power failure may lose acknowledged writes." };
    private readonly Option<int> _timeout = StrictCommandLine.Seconds("--timeout", 5, 1, 3600, DurationText.ParseSeconds,
        "The longest time that one call to the store may take, in seconds or as 1m.");

    private readonly Option<StoreEngine?> _engine = new("--engine")
    { Description = "Where the nodes keep their rows. A store of the other engine is converted." };
    private readonly Option<bool> _withoutMajority = new("--without-majority")
    {
        Description = "Start even if most nodes have lost their data, so that 'recover' can be used."
    };

    public EmbeddedArguments() => Root =
        new RootCommand("Orleans.Raft, embedded: a durable cluster in one process, with a shell.")
    {
        _data, _nodes, _groups, _splitAt, _zones, _replicas, _splitSize, _mergeSize, _goneAfter, _moves, _noBalance,
        _noFlush, _timeout, _engine, _withoutMajority, Http, NoColor, Verbose,
    };

    public RootCommand Root { get; }

    public Option<int?> Http { get; } = StrictCommandLine.Number("--http", 1, ushort.MaxValue,
        "The port of the dashboard and the HTTP API, on loopback (default: none). If the input is no terminal, the program "
        + "then serves until it is stopped.");

    public Option<bool> NoColor { get; } = new("--no-color") { Description = "No colours on a terminal." };

    public Option<bool> Verbose { get; } = new("--verbose") { Description =
        "Log elections, snapshots and similar events to standard error." };

    /// <summary>The options that were given. They are not validated yet.</summary>
    /// <exception cref="ArgumentException">A split key has a bad escape.</exception>
    public EmbeddedOptions Read(ParseResult parsed, ILoggerFactory loggers) => new()
    {
        DataDirectory = parsed.GetValue(_data)!,
        AskedNodes = parsed.GetValue(_nodes),
        Groups = parsed.GetValue(_groups),
        SplitKeys = parsed.GetValue(_splitAt) is { } keys ? ParseKeys(keys) : null,
        Zones = parsed.GetValue(_zones)?.Split(','),
        Controller = new ControllerOptions
        {
            IsBalanceOn = !parsed.GetValue(_noBalance),
            Placement = ReadPlacement(parsed),
        },
        Client = new KvClientOptions { Timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout)) },
        Engine = parsed.GetValue(_engine),
        FlushToDisk = !parsed.GetValue(_noFlush),
        StartsWithoutMajority = parsed.GetValue(_withoutMajority),
        LoggerFactory = loggers,
    };

    private PlacementOptions ReadPlacement(ParseResult parsed)
    {
        var placement = new PlacementOptions
        {
            ReplicaCount = parsed.GetValue(_replicas),
            GoneAfter = TimeSpan.FromSeconds(parsed.GetValue(_goneAfter)),
        };
        if (parsed.GetResult(_moves) is { Implicit: false }) placement = placement with { MaxMoves = parsed.GetValue(_moves) };
        if (parsed.GetValue(_mergeSize) is { } merge) placement = placement with { MergeBytes = (long)merge << 20 };
        return parsed.GetValue(_splitSize) is { } size ? placement with { SplitBytes = (long)size << 20 } : placement;
    }

    private static byte[][] ParseKeys(string list) => [.. list.Split(',').Select(word =>
    {
        byte[] text = Encoding.UTF8.GetBytes(word);
        byte[] key = new byte[text.Length];
        return ByteText.TryUnescape(text, key, out int written, out _, out string? problem)
            ? key[..written]
            : throw new ArgumentException($"--split-at: in '{word}': {problem}");
    })];
}
