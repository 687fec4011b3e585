namespace Orleans.Raft.Shell;

/// <summary>Runs the commands that need no cluster: <c>backup --verify</c>.</summary>
public static class OfflineCommands
{
    /// <summary>Runs a command given as the program's arguments, unless it needs a cluster.</summary>
    /// <returns>The exit code; null if the command needs a cluster.</returns>
    public static async Task<int?> TryExecuteAsync(
        IReadOnlyList<string> words, CancellationToken cancellationToken = default)
    {
        if (words is not ["backup", ..] || !words.TakeWhile(word => word != "--").Contains("--verify")) return null;
        await using Stream standardOutput = Console.OpenStandardOutput();
        var output = new PlainOutput(standardOutput);
        try
        {
            var arguments = CommandArguments.Parse(new BackupCommand(), [.. words.Select(Lexer.FromArgument)]);
            using var files = new BackupFiles(() => [Console.OpenStandardInput()], cancellationToken);
            await BackupCommand.VerifyAsync(files, arguments, output, cancellationToken);
            return 0;
        }
        catch (ShellException failure)
        {
            output.Error(failure.Code, $"backup: {failure.Message}");
            return 1;
        }
        finally
        {
            await output.FlushAsync();
        }
    }
}
