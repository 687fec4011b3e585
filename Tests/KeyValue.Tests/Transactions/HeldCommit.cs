using Orleans.Raft.Core;
using Orleans.Raft.KeyValue.Tests.Client;
using Orleans.Raft.Node;
using Orleans.Raft.Testing;
using static Orleans.Raft.KeyValue.Tests.StoreClusterExtensions;

namespace Orleans.Raft.KeyValue.Tests.Transactions;

/// <summary>
/// A cluster of two groups, and a client whose commit stops before one of its steps. The key "A" lies in the first
/// group, which decides the outcome; "m" and "z" lie in the second.
/// </summary>
internal sealed class HeldCommit
{
    public static readonly GroupId Second = new(2);

    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Running<TransactionResult>? _commit;

    /// <param name="resolves">If false, the nodes have no controller and resolve nothing, so locks stay.</param>
    public HeldCommit(FaultPoints faults = default, bool resolves = true, int groups = 2, StoreEngine? engine = null)
    {
        var options = new StoreClusterOptions
        {
            Groups = groups,
            Faults = faults,
            Controller = resolves ? new ControllerOptions() : null,
        };
        Cluster = StoreCluster.Start(engine is { } chosen ? options with { Engine = _ => chosen } : options);
        Other = Cluster.CreateClient();
        foreach (string key in new[] { "A", "m", "z" }) Cluster.Put(Other, key, "0");
    }

    public StoreCluster Cluster { get; }

    /// <summary>A second client, whose requests are never held back.</summary>
    public KvClient Other { get; }

    public GroupState StateOf(GroupId group) => Cluster.ReplicaOn(Cluster.Leader(group), group).State;

    /// <summary>
    /// Begins a commit and runs until the given step is about to be sent. By default the commit sets all three keys to
    /// 1.
    /// </summary>
    public HeldCommit StopBefore(OperationKind step, Func<StoreTransaction, StoreTransaction>? fill = null) => StopBefore(step,
        transaction => Task.FromResult(fill?.Invoke(transaction) ?? transaction.Put("A", "1").Put("m", "1").Put("z", "1")));

    /// <inheritdoc cref="StopBefore(OperationKind, Func{StoreTransaction, StoreTransaction})"/>
    public HeldCommit StopBefore(OperationKind step, Func<StoreTransaction, Task<StoreTransaction>> fill)
    {
        bool isHeld = false;
        var connection = new WrappedConnection(Cluster);
        connection.Handle = async (_, send) =>
        {
            isHeld |= Carries(connection.Requests[^1], step);
            if (isHeld) await _released.Task;
            return await send();
        };
        var client = new KvClient(connection, Cluster.Time, Cluster.Scheduler, new() { Timeout = Seconds(60) }, 1);
        _commit = Cluster.Begin(async () => await (await fill(client.Transaction())).CommitAsync());
        Cluster.RunUntil(() => isHeld, Seconds(20), $"the client sends {step}");
        return this;
    }

    /// <summary>Lets the client go on, and gives it time to finish.</summary>
    public TransactionResult Release()
    {
        _released.SetResult();
        Cluster.RunUntil(() => _commit!.HasEnded, Seconds(60), "the commit has ended");
        Cluster.RunFor(Seconds(1));
        return _commit!.Result;
    }

    /// <summary>Requires the values of "A", "m" and "z".</summary>
    public void RequireRows(string expected)
    {
        string found = string.Join(' ', new[] { "A", "m", "z" }.Select(Read));
        Assert.True(found == expected, $"the rows are {found}, not {expected}");
    }

    public void WaitUntilNothingIsOpen() => Cluster.RunUntil(
        () => Cluster.Nodes.Values.SelectMany(node => node.Replicas).All(replica => replica.State.Transactions.IsEmpty),
        Seconds(10), "no transaction is open");

    private string Read(string key)
    {
        try
        {
            return Cluster.Get(Other, key) ?? "missing";
        }
        catch (UnavailableException refused) when (refused.Message.Contains(KvClient.KeysLocked, StringComparison.Ordinal))
        {
            return "locked";
        }
    }

    public static bool Carries(GroupRequest request, OperationKind step)
    {
        var commands = new CommandBatchReader(request.Batch.Span);
        while (commands.MoveNext())
            if (Operation.KindOf(commands.Operation) == step) return true;
        return false;
    }
}
