namespace Orleans.Raft.Shell;

/// <summary>
/// Runs the commands that need no cluster: <c>help</c>, any command with <c>--help</c>, <c>backup --verify</c> and
/// <c>backups PLACE</c>. It also refuses a mistyped command, so that the user need not wait for a connection.
/// </summary>
internal static class OfflineCommands
{
    /// <summary>Runs a command given as the program's arguments, unless it needs a cluster.</summary>
    /// <returns>The exit code; null if the command needs a cluster.</returns>
    public static async Task<int?> TryExecuteAsync(
        IReadOnlyList<string> words, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(words);
        if (NeedsCluster(words)) return null;
        await using Stream standardOutput = Console.OpenStandardOutput();
        return await ExecuteAsync(words, ShellSession.OutputOf(standardOutput), Console.Error, cancellationToken);
    }

    internal static bool NeedsCluster(IReadOnlyList<string> arguments)
    {
        if (arguments.Count == 0) return true;
        try
        {
            List<Word> words = Read(arguments);
            ShellCommand command = CommandTable.Find(words[0]);
            var parsed = CommandArguments.Parse(command, words);
            return !parsed.Has(OptionSpec.Help.Name) && command switch
            {
                HelpCommand => false,
                BackupsCommand => parsed.Count == 0,
                BackupCommand => !parsed.Has("verify"),
                _ => true,
            };
        }
        catch (ShellException)
        {
            return false;
        }
    }

    internal static async Task<int> ExecuteAsync(
        IReadOnlyList<string> words, ShellOutput output, TextWriter log, CancellationToken token)
    {
        try
        {
            return await CommandRunner.TryRunAsync(output, log, where: null, () => Read(words), RunAsync) ? 0 : 1;
        }
        catch (OutputFailedException exception)
        {
            await log.WriteLineAsync(exception.Message);
            return 1;
        }

        async Task RunAsync(ShellCommand command, CommandArguments arguments)
        {
            if (command is HelpCommand) HelpCommand.Print(output, arguments);
            else if (command is BackupsCommand) await BackupsCommand.ListAsync(arguments[0], output, token);
            else
            {
                using var files =
                    new BackupFiles(() => [Console.OpenStandardInput()], arguments.Option("key-file"), token);
                await BackupCommand.VerifyAsync(files, arguments, output, token);
            }
        }
    }

    private static List<Word> Read(IReadOnlyList<string> arguments) => CommandWords.OfArguments(arguments, TextWriter.Null);
}
