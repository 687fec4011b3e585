using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Sends one client's calls of one kind to one group. Only one batch is in flight at a time. Calls that arrive
/// meanwhile form the next batch, so batches grow with the load.
/// </summary>
/// <remarks>
/// Invariant: a lane that has calls is either known to the <see cref="Rounds"/>, or runs <see cref="ReceiveAsync"/>.
/// </remarks>
internal abstract class GroupLane(KvClient client, GroupId group, RequestKind kind) : ILane
{
    protected const string BeingMerged =
        "the group is about to be merged into its neighbour, or the cluster is retired";

    private const int FailuresBeforeLooking = 8;

    private volatile int _failures;

    // The range map against which failed calls were last checked for rerouting.
    private RangeMap? _seen;

    // Below its maximum only while the lane searches for a malformed call, and shortly afterwards.
    private int _maxSent = int.MaxValue;

    internal enum Retry
    {
        AtOnce,
        Later,

        /// <summary>The leader's queue is full, and it says when that has changed.</summary>
        WhenRoom,

        /// <summary>The group is frozen for a merge, so another group may soon own its keys.</summary>
        Merging,
    }

    public GroupId Group { get; } = group;

    public RequestKind Kind { get; } = kind;

    public Lateness Lateness { get; } = new();

    /// <summary>Other lanes must not wait for a group that keeps failing, or for a reply that takes long.</summary>
    public bool IsQuick => _failures == 0 && !MayTakeLong;

    /// <summary>Whether calls wait for more than the batch that is in flight.</summary>
    public virtual bool IsBehind => Calls.HasBacklog;

    /// <summary>Whether the group is overloaded, or does not serve.</summary>
    public bool IsHeldUp => IsBehind || _failures > 0;

    protected KvClient Client { get; } = client;

    protected LaneCalls Calls { get; } = new(client, group);

    /// <summary>Whether the reply to the last request may take far longer than those of other lanes.</summary>
    protected abstract bool MayTakeLong { get; }

    private Rounds Rounds => Client.Queue.Rounds;

    public void Enqueue(PendingOperation call)
    {
        if (Calls.Add(call)) Rounds.Add(this);
    }

    public void Sweep(TimeSpan now) => Calls.Sweep(now);

    public GroupRequest? TakeRequest()
    {
        try
        {
            if (AskForRoom() is { } question) return question;
            // The next call can make the lane due again as soon as it has found no batch.
            (int failures, _failures) = (_failures, 0);
            if (!Calls.TakeBatch(hasFailed: failures > 0)) return null;
            _failures = failures;
            return Encode(Calls.Batch);
        }
#pragma warning disable CA1031 // The callers get the exception.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            FailBatch(failure);
            return null;
        }
    }

    public async Task ReceiveAsync(Task<GroupReply> reply)
    {
        try
        {
            Retry? retry = Distribute(await reply);
            TimeSpan waited = Calls.EndAttempt(hasProgressed: retry is null);
            if (retry is { } urgency) await RetryAsync(urgency);
            else Continue(waited);
        }
#pragma warning disable CA1031 // The callers get the exception.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            FailBatch(failure);
        }
    }

    /// <summary>A question that must be answered before the next batch is sent; null if there is none.</summary>
    protected virtual GroupRequest? AskForRoom() => null;

    protected abstract GroupRequest Encode(IReadOnlyList<PendingOperation> batch);

    /// <summary>Gives the calls of the last request their answers.</summary>
    /// <returns>Null if the batch made progress; else how urgently to try again.</returns>
    protected abstract Retry? Distribute(in GroupReply reply);

    /// <summary>The group that has taken over this one and its sessions, or this group if it still exists.</summary>
    protected virtual GroupId FindHeir() => Group;

    /// <summary>
    /// Takes a call that the group did not apply out of this lane, to try it later or in another group.
    /// </summary>
    /// <param name="refuser">The descriptor that the group sent with its refusal.</param>
    protected void Release(PendingOperation call, GroupDescriptor refuser)
    {
        Client.Learn(refuser);
        Calls.Remove(call);
        SendAgain(call, refuser);
    }

    /// <summary>Holds calls back for the next attempt, while the lane searches for a malformed one.</summary>
    protected PendingOperation[] LimitSent(PendingOperation[] calls)
    {
        if (calls.Length <= _maxSent) return calls;
        foreach (PendingOperation call in calls.AsSpan(_maxSent)) call.IsSent = false;
        return calls[.._maxSent];
    }

    /// <summary>
    /// A group refuses a whole batch for one malformed call, and does not say which one it is. So the lane sends half
    /// as many calls each time, until that call is alone. Only then does it fail.
    /// </summary>
    protected void IsolateMalformed(PendingOperation[] sent, Func<PendingOperation, Exception> failureOf)
    {
        _maxSent = Math.Max(1, sent.Length / 2);
        if (sent is [var malformed]) malformed.Fail(failureOf(malformed));
    }

    /// <summary>Lets batches grow again after a search for a malformed call.</summary>
    protected void RecordWellFormed() => _maxSent = int.CreateSaturating(2L * _maxSent);

    /// <summary>Records why the group has not answered a request.</summary>
    protected Retry NoteFailure(in GroupReply reply)
    {
        Calls.LastProblem = reply.Status switch
        {
            GroupReplyStatus.NotLeader => "no leader found yet",
            GroupReplyStatus.Busy => reply.Reason ?? "the group is busy",
            GroupReplyStatus.Unknown => $"the leader of {Group} did not reply; it may be down, cut off or overloaded",
            GroupReplyStatus.Unavailable => reply.Reason ?? "the replica that got the request is not running",
            _ => reply.Status.ToString(),
        };
        return reply.IsRedirect ? Retry.AtOnce : Retry.Later;
    }

    private void Continue(TimeSpan waited)
    {
        Client.Queue.NoteServed(Group, Kind, waited, IsBehind);
        Calls.LastProblem = IsBehind ? "it waited behind other calls" : LaneCalls.NotSent;
        _failures = 0;
        if (!Calls.HasBacklog)
        {
            Rounds.Return(this, Calls.IsFull);
            return;
        }
        Rounds.Withdraw(this);
        Rounds.AddAtOnce(this);
    }

    private async Task RetryAsync(Retry retry)
    {
        Rounds.Withdraw(this);
        int failures = retry == Retry.WhenRoom ? 0 : ++_failures;
        // Follow the first redirect at once. A second failure in a row has another cause, so back off.
        if (failures > (retry == Retry.AtOnce ? 1 : 0))
        {
            await Client.BackOffAsync(failures);
            // The group may have moved to other nodes, or another group may own its keys now.
            bool looks = retry == Retry.Merging ? failures % 2 == 1 : failures % FailuresBeforeLooking == 0;
            if (looks) await Client.LookForRoutesAsync();
            if (looks || !ReferenceEquals(_seen, Client.Ranges)) LeaveToOthers();
        }
        Rounds.AddAtOnce(this);
    }

    /// <summary>
    /// The reply is invalid, or the connection is broken. The calls fail now, instead of at their deadline.
    /// </summary>
    private void FailBatch(Exception failure)
    {
        foreach (PendingOperation call in Calls.Batch)
        {
            call.Fail(Kind == RequestKind.Write && (failure is not AccessDeniedException || call.MayBeApplied)
                ? new OutcomeUnknownException($"The write may or may not be applied: {failure.Message}", failure)
                : failure);
        }
        Calls.EndAttempt(hasProgressed: false);
        _failures = 0;
        Rounds.Return(this, isFull: true);
    }

    /// <summary>Reroutes calls whose keys now belong to other groups.</summary>
    private void LeaveToOthers()
    {
        _seen = Client.Ranges;
        GroupId heir = FindHeir();
        foreach (PendingOperation call in Calls.RemoveAll(
            call => !call.IsEnded && (call.MayBeApplied ? heir : Client.OwnersOf(call).Owner.Group) != Group))
        {
            if (call.MayBeApplied) Client.Queue.Enqueue(heir, call);
            else SendAgain(call, refuser: null);
        }
    }

    /// <summary>Sends a call that has left this lane to the group that owns its keys.</summary>
    private void SendAgain(PendingOperation call, GroupDescriptor? refuser)
    {
        call.ForgetNumber();
        if (call.CanMove) _ = call.Client.RerouteAsync(call, Group, refuser);
        else call.End(new OperationAnswer(AnswerStatus.WrongRange, Descriptor: Client.OwnersOf(call).Owner));
    }
}
