using Orleans.Raft.Backups;

namespace Orleans.Raft.Shell;

/// <summary>Runs the commands that need no cluster: <c>backup --verify</c> and <c>backups PLACE</c>.</summary>
public static class OfflineCommands
{
    /// <summary>Runs a command given as the program's arguments, unless it needs a cluster.</summary>
    /// <returns>The exit code; null if the command needs a cluster.</returns>
    public static async Task<int?> TryExecuteAsync(
        IReadOnlyList<string> words, CancellationToken cancellationToken = default)
    {
        bool lists = words is ["backups", _, ..];
        if (!lists && (words is not ["backup", ..] || !words.TakeWhile(word => word != "--").Contains("--verify")))
            return null;
        await using Stream standardOutput = Console.OpenStandardOutput();
        var output = new PlainOutput(standardOutput);
        try
        {
            var arguments = CommandArguments.Parse(
                lists ? new BackupsCommand() : new BackupCommand(), [.. words.Select(Lexer.FromArgument)]);
            if (arguments.Count == 0) return null;
            using var files =
                new BackupFiles(() => [Console.OpenStandardInput()], arguments.Option("key-file"), cancellationToken);
            await (lists
                ? BackupsCommand.ListAsync(arguments[0], output, cancellationToken)
                : BackupCommand.VerifyAsync(files, arguments, output, cancellationToken));
            return 0;
        }
        catch (Exception failure) when (failure is ShellException or BackupException)
        {
            output.Error(ErrorText.Describe(failure).Code, $"{words[0]}: {failure.Message}");
            return 1;
        }
        finally
        {
            await output.FlushAsync();
        }
    }
}
