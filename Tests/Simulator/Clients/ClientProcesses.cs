using Orleans.Raft.KeyValue;
using Orleans.Raft.Testing;

namespace Orleans.Raft.Simulator;

/// <summary>A transaction over several groups whose client is about to send a step for the first time.</summary>
/// <param name="LockedKey">The last key of one of its prepared parts.</param>
internal sealed record CommitUnderWay(ClientProcess Process, byte[] DecidingKey, byte[] LockedKey);

/// <summary>The client processes of a simulation. It follows their commits, so that faults can hit between two
/// steps.</summary>
internal sealed class ClientProcesses(StoreCluster cluster)
{
    private static readonly StoreLimits s_limits = new();

    private readonly List<ClientProcess> _all = [];
    private readonly List<Running<bool>> _deaths = [];

    // The transactions whose client has sent the decision step, but no finish step yet.
    private readonly Dictionary<TransactionId, CommitUnderWay> _deciding = [];

    /// <summary>
    /// If set, it fires once: just before a client next sends the given step (decision or first finish) of a commit.
    /// </summary>
    public (OperationKind Step, Action<CommitUnderWay> Interrupt)? Trap { get; set; }

    public IReadOnlyList<Running<bool>> Deaths => _deaths;

    public ClientProcess Start()
    {
        _all.Add(new ClientProcess(cluster, NoteSending));
        return _all[^1];
    }

    public void Kill(ClientProcess process) => _deaths.Add(process.Die());

    public void KillAny(Random random) => Kill(_all[random.Next(_all.Count)]);

    private void NoteSending(ClientProcess process, GroupRequest request)
    {
        if (request.Kind != RequestKind.Write) return;
        var commands = new CommandBatchReader(request.Batch.Span);
        while (commands.MoveNext())
        {
            OperationKind? kind = Operation.KindOf(commands.Operation);
            if (kind is not (OperationKind.Decide or OperationKind.Finish)) continue;
            var step = TransactionStep.Of(commands.Operation);
            CommitUnderWay? commit = kind == OperationKind.Decide ? NoteDecision(process, step) : NoteFinish(step);
            if (commit is null || Trap is not { } trap || trap.Step != kind) continue;
            Trap = null;
            trap.Interrupt(commit);
        }
    }

    private CommitUnderWay? NoteDecision(ClientProcess process, in TransactionStep step)
    {
        List<KeyBounds> parts = [];
        if (!KeyBounds.TryReadAll(step.Parts, s_limits, parts) || parts.Count == 0) return null;
        var commit = new CommitUnderWay(process, step.Key.ToArray(), parts[0].Last.ToArray());
        return _deciding.TryAdd(step.Id, commit) ? commit : null;
    }

    private CommitUnderWay? NoteFinish(in TransactionStep step) =>
        _deciding.Remove(step.Id, out CommitUnderWay? commit) && step.IsCommitted ? commit : null;
}
