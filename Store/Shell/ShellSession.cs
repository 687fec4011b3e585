using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;
using Spectre.Console;

namespace Orleans.Raft.Shell;

/// <summary>The command shell of a store on any host.</summary>
/// <param name="store">Runs reads and writes, and gives each its deadline.</param>
/// <param name="faults">Null if the shell cannot stop and isolate nodes. Then <c>kill</c>, <c>start</c>, <c>isolate</c>
/// and <c>heal</c> print an error.</param>
/// <param name="nodes">Null if the shell cannot start new nodes. Then <c>node add</c> prints an error.</param>
internal sealed class ShellSession(IKeyValueStore store, IClusterAdministration administration, IFaultControl? faults,
    INodeControl? nodes, ShellOptions options)
{
    private readonly ShellOptions _options = Validated(options);

    /// <summary>Null if there are no silos to ask.</summary>
    internal IStateEditor? States { get; init; }

    /// <summary>Null if there are no silos to report to.</summary>
    internal IAuditLog? AuditLog { get; init; }

    /// <summary>Null if there are no silos to ask.</summary>
    internal IAccessAdministration? Access { get; init; }

    private static bool IsOnTerminal => !Console.IsInputRedirected && !Console.IsOutputRedirected;

    /// <summary>
    /// Runs commands from standard input. If input and output are both terminals, it offers a prompt, history and
    /// colours. Otherwise it reads line by line.
    /// </summary>
    /// <returns>The exit code: 0, or 1 if any command failed.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken = default)
    {
        if (IsOnTerminal) return await RunInteractiveAsync(cancellationToken);
        await using Stream input = Console.OpenStandardInput();
        await using Stream output = Console.OpenStandardOutput();
        return await RunAsync(input, output, cancellationToken);
    }

    /// <summary>Runs the command in each line until the input ends. The results of each command are flushed.</summary>
    /// <returns>The exit code: 0, or 1 if any command failed or the output cannot be written any more.</returns>
    public async Task<int> RunAsync(Stream input, Stream output, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(input);
        ArgumentNullException.ThrowIfNull(output);
        var lines = new LineReader(input, _options.LineMaxBytes);
        var runner = new CommandRunner(CreateContext(new PlainOutput(output), lines.TakeRest));
        try
        {
            while (!runner.ExitRequested && !cancellationToken.IsCancellationRequested)
            {
                LineRead line = await lines.ReadAsync(cancellationToken);
                if (line.Kind == LineKind.End) break;
                await runner.RunAsync($"line {lines.LineNumber}", () => Split(line), cancellationToken);
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The session was asked to stop while it waited for a line. All earlier commands have completed.
        }
        catch (OutputFailedException exception)
        {
            await _options.Log.WriteLineAsync(exception.Message);
            return 1;
        }
        return runner.ExitCode;
    }

    /// <summary>Runs an interactive session until <c>exit</c> or Ctrl-D. Ctrl-C stops only the running
    /// command.</summary>
    /// <returns>The exit code: 0, or 1 if any command failed.</returns>
    public async Task<int> RunInteractiveAsync(CancellationToken cancellationToken = default)
    {
        await using Stream raw = Console.OpenStandardOutput();
        ShellContext context = CreateContext(new TerminalOutput(AnsiConsole.Console, raw));
        ILineSource lines = ConsoleTerminal.CanEdit
            ? new LineEditor(new ConsoleTerminal(), new Completer(new ClusterNames(context).Find))
            : new DumbLineSource();
        return await new InteractiveLoop(new CommandRunner(context), lines, _options).RunAsync(cancellationToken);
    }

    /// <summary>
    /// Runs one command given as the program's arguments. Each argument is one word, and its escapes are interpreted as
    /// in an unquoted word.
    /// </summary>
    /// <param name="output">Null for standard output, with colours and progress if it is a terminal.</param>
    /// <returns>The exit code: 0, or 1 if the command failed.</returns>
    public async Task<int> ExecuteAsync(
        IReadOnlyList<string> words, Stream? output = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(words);
        if (words.Count == 0) throw new ArgumentException("No command is given.", nameof(words));
        await using Stream standardOutput = Console.OpenStandardOutput();
        var runner = new CommandRunner(CreateContext(
            output is null ? OutputOf(standardOutput) : new PlainOutput(output), () => [Console.OpenStandardInput()]));
        try
        {
            await runner.RunAsync(where: null, () => CommandWords.OfArguments(words, _options.Log), cancellationToken);
        }
        catch (OutputFailedException exception)
        {
            await _options.Log.WriteLineAsync(exception.Message);
            return 1;
        }
        return runner.ExitCode;
    }

    internal static ShellOutput OutputOf(Stream standardOutput) =>
        IsOnTerminal ? new TerminalOutput(AnsiConsole.Console, standardOutput) : new PlainOutput(standardOutput);

    private static ShellOptions Validated(ShellOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        return options.Validate() is { Count: > 0 } problems
            ? throw new ArgumentException(string.Join(" ", problems), nameof(options))
            : options;
    }

    private List<Word> Split(LineRead line) => line.Kind == LineKind.Line
        ? CommandWords.OfLine(line.Bytes.Span)
        : throw new ShellException("LineTooLong",
            $"longer than {_options.LineMaxBytes} bytes; it was skipped, write shorter lines");

    private ShellContext CreateContext(ShellOutput output, Func<Stream[]>? takeInput = null) =>
        new(store.ForProviders(), administration, faults, nodes, _options, output)
        {
            TakeInput = takeInput,
            States = States,
            AuditLog = AuditLog,
            Access = Access,
            Confirm = output is TerminalOutput ? question => Confirmation.Ask(new ConsoleTerminal(), question) : null,
            OpenScreen = output is TerminalOutput && ConsoleTerminal.CanEdit ? () => new ConsoleScreen() : null,
        };
}
