using System.Text;

namespace Orleans.Raft.Shell;

/// <summary>All commands, in the order of <c>help</c>.</summary>
internal static class CommandTable
{
    public static readonly IReadOnlyList<ShellCommand> All =
    [
        new PutCommand(), new AppendCommand(), new DeleteCommand(), new GetCommand(), new StatCommand(),
        new CompareAndSetCommand(), new ScanCommand(), new CountCommand(), new BatchCommand(), new TransactionCommand(),
        new WatchCommand(), new ImportCommand(), new ExportCommand(), new StatusCommand(), new StreamsCommand(),
        new StateCommand(), new RemindersCommand(),
        new BackupCommand(), new BackupsCommand(), new RestoreCommand(), new CheckCommand(), new RecoverCommand(),
        new ListGroupsCommand(), new SplitCommand(), new MergeCommand(), new MoveCommand(), new TransferCommand(),
        new NodesCommand(), new NodeCommand(), new BalanceCommand(), new KillCommand(), new StartNodeCommand(),
        new IsolateCommand(), new HealCommand(), new WaitCommand(), new BenchCommand(), new HelpCommand(),
        new ExitCommand(),
    ];

    /// <exception cref="ShellException">There is no such command.</exception>
    public static ShellCommand Find(Word word)
    {
        foreach (ShellCommand command in All)
        {
            if (word.Equals(Encoding.UTF8.GetBytes(command.Name))) return command;
        }
        throw new ShellException("UnknownCommand", $"{word.Quoted}; type help for the commands");
    }
}
