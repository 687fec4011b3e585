using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>All commands, in the order of <c>help</c>.</summary>
internal static class CommandTable
{
    public static readonly IReadOnlyList<(string Heading, ShellCommand[] Commands)> Sections =
    [
        ("Keys",
        [
            new PutCommand(), new AppendCommand(), new IncrementCommand(), new RenewCommand(), new DeleteCommand(), new GetCommand(),
            new StatCommand(), new CompareAndSetCommand(), new ScanCommand(), new CountCommand(), new BatchCommand(),
            new TransactionCommand(), new WatchCommand(),
        ]),
        ("Files", [new ImportCommand(), new ExportCommand()]),
        ("Monitoring", [new StatusCommand(), new TopCommand(), new DiskUsageCommand()]),
        ("Grains and streams",
            [new StreamsCommand(), new CallsCommand(), new StateCommand(), new RemindersCommand(), new MovesCommand()]),
        ("Backups and the standby", [new BackupCommand(), new BackupsCommand(), new RestoreCommand(), new PromoteCommand(), new DemoteCommand()]),
        ("Groups and nodes",
        [
            new CheckCommand(), new RecoverCommand(), new ListGroupsCommand(), new SplitCommand(), new MergeCommand(), new MoveCommand(),
            new TransferCommand(), new NodesCommand(), new NodeCommand(), new BalanceCommand(), new UpgradeCommand(),
        ]),
        ("Access", [new TokenCommand(), new SecretCommand()]),
        ("Faults, in the embedded shell only", [new KillCommand(), new StartNodeCommand(), new IsolateCommand(), new HealCommand()]),
        ("Others", [new WaitCommand(), new BenchCommand(), new HelpCommand(), new ExitCommand()]),
    ];

    public static readonly IReadOnlyList<ShellCommand> All = [.. Sections.SelectMany(section => section.Commands)];

    /// <summary>What other stores and shells call some of the commands.</summary>
    private static readonly Dictionary<string, string> s_otherNames = new()
    {
        ["delete"] = "del",
        ["remove"] = "del",
        ["rm"] = "del",
        ["set"] = "put",
        ["write"] = "put",
        ["increment"] = "incr",
        ["expire"] = "renew",
        ["read"] = "get",
        ["list"] = "scan",
        ["ls"] = "scan",
        ["keys"] = "scan",
        ["transaction"] = "txn",
        ["info"] = "status",
        ["health"] = "status",
        ["stop"] = "kill",
        ["quit"] = "exit",
        ["q"] = "exit",
        ["?"] = "help",
    };

    public static IEnumerable<string> Names => All.Select(command => command.Name);

    /// <exception cref="ShellException">There is no such command.</exception>
    public static ShellCommand Find(Word word) => TryFind(word) ?? throw Unknown(word);

    public static ShellCommand? TryFind(Word word)
    {
        foreach (ShellCommand command in All)
        {
            if (Ascii.Equals(word.Bytes.Span, command.Name)) return command;
        }
        return null;
    }

    /// <summary>The error for a word that is no command. It names the commands that were likely meant.</summary>
    public static ShellException Unknown(Word word)
    {
        // Nearly any short word is one slip away from the shortest names, so those must be typed exactly.
        IEnumerable<string> others =
            s_otherNames.Keys.Where(name => name.Length > 2 || Ascii.Equals(word.Bytes.Span, name));
        string question = Spelling.Ask(Spelling.Likely(word.Bytes.Span, Names.Concat(others))
            .Select(name => s_otherNames.GetValueOrDefault(name, name)).Distinct());
        return new ShellException("UnknownCommand",
            $"{word.Quoted}; {(question.Length > 0 ? $"{question}Type" : "type")} help for the commands");
    }
}
