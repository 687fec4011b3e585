using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Runs commands one by one, prints their errors, and remembers whether any command failed.</summary>
internal sealed class CommandRunner(ShellContext context)
{
    public bool AnyFailed { get; private set; }

    public bool ExitRequested => context.ExitRequested;

    /// <summary>A write whose condition has failed is no error, but a script must not continue as after a success. The
    /// code 2 is that of a program which could not start.</summary>
    public int ExitCode => AnyFailed ? 1 : context.HasMismatch ? 3 : 0;

    /// <summary>Runs one command and flushes its output.</summary>
    /// <param name="where">Names the line in error messages; null if there is only one line.</param>
    /// <param name="split">Returns the words of the command. If it throws, the command has failed.</param>
    /// <exception cref="OutputFailedException">The output can no longer be written.</exception>
    public async Task RunAsync(string? where, Func<IReadOnlyList<Word>> split, CancellationToken cancellationToken)
    {
        AnyFailed |= !await TryRunAsync(context.Output, context.Options.Log, where, split,
            (command, arguments) => ExecuteAsync(command, arguments, cancellationToken));
    }

    /// <summary>Like <see cref="RunAsync"/>, for a caller that carries out the command itself.</summary>
    /// <returns>False if the command failed.</returns>
    public static async Task<bool> TryRunAsync(ShellOutput output, TextWriter log, string? where,
        Func<IReadOnlyList<Word>> split, Func<ShellCommand, CommandArguments, Task> execute)
    {
        ShellCommand? command = null;
        bool succeeded = true;
        try
        {
            IReadOnlyList<Word> words = split();
            if (words.Count > 0)
            {
                command = CommandTable.TryFind(words[0]);
                var outline = WordOutline.Of(command, words);
                if (outline.Has(OptionSpec.Json) && command is not { HasOwnJson: true }) output.BeginJson();
                if (command is null) throw CommandTable.Unknown(words[0]);
                if (outline.Has(OptionSpec.Help)) HelpCommand.Explain(output, command);
                else await execute(command, CommandArguments.Parse(command, words));
            }
        }
        catch (Exception exception) when (exception is not OutputFailedException)
        {
            succeeded = false;
            Report(output, log, exception, where, command);
        }
        output.EndJson();
        await output.FlushAsync();
        return succeeded;
    }

    /// <summary>Runs a command, and reports its change to the audit log however it ends.</summary>
    private async Task ExecuteAsync(ShellCommand command, CommandArguments arguments,
        CancellationToken cancellationToken)
    {
        context.Audited = null;
        context.AuditLog?.ActAs(ShellContext.User);
        try
        {
            await command.ExecuteAsync(context, arguments, cancellationToken);
        }
        catch (Exception failure) when (context.Audited is { } action)
        {
            string code = Describe(failure).Code;
            action.Outcome = failure is OutcomeUnknownException || code is "Canceled" or ErrorText.Internal
                ? AuditedAction.Unknown
                : code;
            throw;
        }
        finally
        {
            if (context is { Audited: { } action, AuditLog: { } log } && await log.ReportAsync(action) is { } reason)
                await context.Options.Log.WriteLineAsync(
                    $"Warning: the audit log may lack this command, because {reason}.");
        }
    }

    private static (string Code, string Message) Describe(Exception failure) =>
        ErrorText.Describe(failure is ObstacleException met ? ObstacleText.Of(met.Obstacle) : failure);

    private static void Report(
        ShellOutput output, TextWriter log, Exception exception, string? where, ShellCommand? command)
    {
        (string code, string message) = Describe(exception);
        string? column = exception is ShellException { Column: > 0 } located ? $"column {located.Column}" : null;
        string place = string.Join(", ", new[] { where, column, command?.Name }.Where(part => part is not null));
        output.Error(code, place.Length > 0 ? $"{place}: {message}" : message);
        if (code == ErrorText.Internal) log.WriteLine(exception);
    }
}
