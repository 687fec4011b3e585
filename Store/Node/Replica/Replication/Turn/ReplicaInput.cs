using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>An event that waits in a replica's inbox until the replica's next turn processes it.</summary>
internal abstract class ReplicaInput
{
    public abstract void Apply(Replica replica);

    /// <summary>Called instead of Apply if the replica has stopped.</summary>
    public virtual void Abandon(Replica replica)
    {
    }
}

internal sealed class PeerMessageInput(ReplicaId from, NodeName sender, RaftMessage message) : ReplicaInput
{
    private const int OverheadBytes = 128;
    private const int EntryOverheadBytes = 40;

    /// <summary>The approximate size in memory.</summary>
    public long SizeBytes { get; } = SizeOf(message);

    public override void Apply(Replica replica) => replica.OnMessage(from, sender, message);

    private static long SizeOf(RaftMessage message)
    {
        long bytes = OverheadBytes;
        if (message is SnapshotChunk chunk) bytes += chunk.Data.Length;
        else if (message is AppendEntries append)
            foreach (ref readonly LogEntry entry in append.Entries.Span)
                bytes += EntryOverheadBytes + entry.Payload.Length;
        return bytes;
    }
}

internal sealed class TickInput : ReplicaInput
{
    public static readonly TickInput Instance = new();

    public override void Apply(Replica replica) => replica.OnTick();
}

/// <summary>Tells a silent replica that a node it watches seems to be down, has come back, or has restarted.</summary>
internal sealed class NodeChangedInput : ReplicaInput
{
    public static readonly NodeChangedInput Instance = new();

    public override void Apply(Replica replica) => replica.OnNodeChanged();
}

/// <summary>The cluster's level has risen.</summary>
internal sealed class LevelInput : ReplicaInput
{
    public static readonly LevelInput Instance = new();

    public override void Apply(Replica replica)
    {
        if (replica.Level.IsDue && replica.Silence.Election.TryAdmitToWake()) replica.Level.Raise();
    }
}

internal sealed class PersistedInput(ulong number) : ReplicaInput
{
    public override void Apply(Replica replica) => replica.OnPersisted(number);
}

internal sealed class StorageFailedInput(Exception failure) : ReplicaInput
{
    public override void Apply(Replica replica) =>
        throw new ReplicaStoppedException($"its storage failed: {failure.Message}", failure);
}

/// <summary>An input whose sender waits for an answer.</summary>
internal abstract class AskedInput<T> : ReplicaInput
{
    private readonly TaskCompletionSource<T> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<T> Result => _result.Task;

    public void End(T answer) => _result.TrySetResult(answer);
}

/// <summary>A request to transfer leadership.</summary>
internal sealed class TransferInput(NodeName target) : AskedInput<TransferStatus>
{
    public override void Apply(Replica replica) => End(replica.OnTransfer(target));

    public override void Abandon(Replica replica) => End(TransferStatus.Unavailable);
}

/// <summary>A request to change the group's members.</summary>
internal sealed class MembershipInput(MembershipChange change) : AskedInput<MembershipAnswer>
{
    public override void Apply(Replica replica) => End(replica.OnChangeMembership(change));

    public override void Abandon(Replica replica) =>
        End(new MembershipAnswer(MembershipOutcome.NotLeader, EntryId.Zero, $"{replica.Id} has stopped."));
}

/// <summary>A question that is answered in the replica's turn, or with null if the replica has stopped.</summary>
internal sealed class QuestionInput<T>(Func<Replica, T?> ask) : AskedInput<T?>
    where T : struct
{
    public override void Apply(Replica replica) => End(ask(replica));

    public override void Abandon(Replica replica) => End(null);
}

/// <summary>Copies the state of a replica that <see cref="Replica.KeepsRows"/>; null for any other.</summary>
internal sealed class KeptStateInput : ReplicaInput
{
    private readonly TaskCompletionSource<GroupStateSnapshot?> _result = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task<GroupStateSnapshot?> Result => _result.Task;

    public override void Apply(Replica replica) => _result.SetResult(null);

    public override void Abandon(Replica replica)
    {
        try
        {
            _result.SetResult(replica.KeepsRows ? replica.State.Snapshot() : null);
        }
        // The caller gets the failure, because the turn of a stopped replica catches none.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            _result.SetException(failure);
        }
    }
}

/// <summary>A caller's batch, with the task for its reply.</summary>
internal sealed class RequestInput(GroupRequest request, bool isOwn) : ReplicaInput
{
    private int _isAnswered;

    /// <summary>A caller's time limit may complete it before the replica answers.</summary>
    public TaskCompletionSource<GroupReply> Completion { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public GroupRequest Request { get; } = request;

    /// <summary>Whether the request comes from the node itself rather than from a client.</summary>
    public bool IsOwn { get; } = isOwn;

    /// <summary>When a client's request came, if the node measures that.</summary>
    public TimeSpan? ArrivedAt { get; init; }

    /// <summary>For a write, the log entry that holds it.</summary>
    public EntryId Entry { get; set; }

    /// <summary>When a write entered a queue that was at least half full.</summary>
    public TimeSpan? QueuedAt { get; set; }

    /// <summary>For a write, what must happen before it is proposed.</summary>
    public BatchNeeds Needs { get; set; }

    /// <summary>For a read that skips the ReadIndex round, the claim that its reply must carry.</summary>
    public LeaderClaim? Claim { get; set; }

    /// <summary>Whether it has waited for its rows.</summary>
    public bool IsFetched { get; set; }

    public Task<GroupReply> Reply => Completion.Task;

    public override void Apply(Replica replica) => replica.OnRequest(this);

    public override void Abandon(Replica replica) => replica.Answer(this, GroupReply.Of(GroupReplyStatus.Unavailable));

    /// <summary>Sets the reply. Returns false if the request was already answered.</summary>
    public bool TryComplete(GroupReply reply)
    {
        if (Interlocked.Exchange(ref _isAnswered, 1) != 0) return false;
        Completion.TrySetResult(reply);
        return true;
    }
}

/// <summary>Brings the result of asynchronous work back into the replica's turn.</summary>
/// <param name="evenIfStopped">
/// Whether to run the action even if the replica has stopped, because it releases a resource.
/// </param>
internal sealed class ContinuationInput(Action<Replica> action, bool evenIfStopped = false) : ReplicaInput
{
    public override void Apply(Replica replica) => action(replica);

    public override void Abandon(Replica replica)
    {
        if (evenIfStopped) action(replica);
    }
}

/// <summary>Thrown to stop a replica permanently. The message gives the reason.</summary>
internal sealed class ReplicaStoppedException(string message, Exception? inner = null) : Exception(message, inner);
