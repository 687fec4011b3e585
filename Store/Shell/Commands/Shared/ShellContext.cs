using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.Extensions;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Shell;

/// <summary>Everything that commands need: the store, the cluster, the options and the output.</summary>
internal sealed class ShellContext(IKeyValueStore store, IClusterAdministration administration, IFaultControl? faults,
    INodeControl? nodes, ShellOptions options, ShellOutput output) : IOperationCaller
{
    public IKeyValueStore Store { get; } = store;

    public IClusterAdministration Administration { get; } = administration;

    public ShellOptions Options { get; } = options;

    public ShellOutput Output { get; } = output;

    public IStateEditor? States { get; init; }

    /// <summary>Null if there are no silos to report to.</summary>
    public IAuditLog? AuditLog { get; init; }

    /// <summary>Null if there are no silos to ask.</summary>
    public IAccessAdministration? Access { get; init; }

    public AuditedAction? Audited { get; set; }

    /// <summary>Who runs this shell, as the operating system says.</summary>
    public static string User { get; } = ShellUser.Describe(() => Environment.UserName, Environment.MachineName);

    public bool ExitRequested { get; set; }

    /// <summary>Returns the rest of standard input, as streams to read one after the other. Null if standard input is
    /// the terminal on which the commands are typed.</summary>
    public Func<Stream[]>? TakeInput { get; init; }

    /// <summary>Asks a question, and blocks until it is answered. Null without a terminal.</summary>
    public Func<string, bool>? Confirm { get; init; }

    /// <summary>Takes over the whole terminal. Null unless the output is a terminal that can move the cursor.</summary>
    public Func<IScreen>? OpenScreen { get; init; }

    /// <exception cref="ShellException">The shell cannot stop or isolate nodes of this host.</exception>
    public IFaultControl RequireFaults() => faults ?? throw new ShellException("Unsupported",
        "the shell cannot stop or isolate these nodes, which are processes of their own; stop them yourself, or use "
        + "the embedded host");

    /// <exception cref="ShellException">The shell cannot start nodes on this host.</exception>
    public INodeControl RequireNodes() => nodes ?? throw new ShellException("Unsupported",
        "nodes are silos here, and a silo joins by itself: start one with a name of its own");

    /// <exception cref="ShellException">The store has no silos.</exception>
    public IAccessAdministration RequireAccess() => Access ?? throw new ShellException("Unsupported",
        "an embedded store has no ports for clients, so it has no secret and no tokens; use the kv tool with silos");

    /// <exception cref="ShellException">The store cannot send requests to individual groups.</exception>
    public KvClient RequireClient() => Store as KvClient ?? throw new ShellException("Unsupported",
        "this command needs a cluster, and this shell has none; use the kv tool or the embedded host");

    /// <summary>Whether the condition of some write has failed.</summary>
    public bool HasMismatch { get; set; }

    /// <summary>Commits a transaction. Prints <c>OK</c>, or <c>MISMATCH</c> and a description of the first condition that
    /// did not hold.</summary>
    public async Task CommitAsync(StoreTransaction transaction, Func<TransactionConflict, string> describe,
        CancellationToken cancellationToken)
    {
        TransactionResult result = await transaction.CommitAsync(cancellationToken);
        HasMismatch |= !result.Committed;
        if (result.Conflict is not { } conflict) Output.Ok();
        else if (Output.Json is not { } json) Output.Mismatch(describe(conflict));
        else json.Flag("ok", false).Bytes("key", conflict.Key.Span).Number("version", conflict.Version);
        if (result.Counters.Count > 0) Output.Json?.List("counters", result.Counters, value => Output.Json.Number("value", value));
        foreach (long value in Output.Json is null ? result.Counters : []) Output.Line(FormattableString.Invariant($"{value}"));
    }

    /// <inheritdoc cref="ClusterOperations.AskAsync"/>
    public Task<AdministrationAnswer> AskAsync(AdministrationRequest request, CancellationToken cancellationToken) =>
        ClusterOperations.AskAsync(Administration, request, cancellationToken);

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken) => WithinAsync(
        "the status", Options.StatusTimeout, Administration.GetStatusAsync, cancellationToken);

    /// <summary>Runs a call with a time limit, even if the call itself has none.</summary>
    public async Task<T> WithinAsync<T>(
        string what, TimeSpan timeout, Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        try
        {
            return await call(stop.Token).WaitAsync(timeout, Options.TimeProvider, cancellationToken);
        }
        catch (TimeoutException)
        {
            await stop.CancelAsync();
            throw new ShellException("Timeout",
                $"{what}: no answer within {timeout.TotalSeconds} s; it may still happen; see the nodes' logs");
        }
    }

    /// <summary>The node that a word names.</summary>
    public async Task<NodeName> FindNodeAsync(Word word, CancellationToken cancellationToken)
    {
        ClusterStatus status = await GetStatusAsync(cancellationToken);
        foreach (NodeStatus node in status.Nodes)
        {
            if (word.Equals(Encoding.UTF8.GetBytes(node.Node.Value))) return node.Node;
        }
        throw new ShellException("UnknownNode",
            $"no node is named {word.Quoted}; use one of {string.Join(", ", status.Nodes.Select(node => node.Node))}");
    }
}
