using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>A call in progress. It is encoded once, sent as often as needed, and ended once.</summary>
internal sealed class PendingOperation : TaskCompletionSource<OperationAnswer>
{
    private CancellationTokenRegistration _cancellation;

    private readonly AnswerStatus? _expected;

    /// <param name="encoded">An <see cref="Operation"/>, or a batch of one read; never changed.</param>
    /// <param name="deadline">On the client's clock.</param>
    /// <param name="expected">The only status that counts as success; null if the caller checks the answer.</param>
    /// <param name="canMove">
    /// Whether the operation follows its keys to another group. If false, the caller gets the WrongRange answer.
    /// </param>
    public PendingOperation(
        KvClient client, RequestKind kind, byte[] encoded, TimeSpan deadline, AnswerStatus? expected, bool canMove)
        : base(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        Client = client;
        Kind = kind;
        _expected = expected;
        Encoded = encoded;
        Deadline = deadline;
        CanMove = canMove;
    }

    /// <summary>The client that was called. Its options say how long the call may wait.</summary>
    public KvClient Client { get; }

    public KvClientOptions Options => Client.Options;

    public RequestKind Kind { get; }

    public byte[] Encoded { get; }

    /// <summary>When the call ends, unless it has had to queue; see <see cref="SendQueue.EndOf"/>.</summary>
    public TimeSpan Deadline { get; }

    /// <summary>When the application made the call of which this is a step.</summary>
    public TimeSpan Began => Deadline - Options.BoundedTimeout;

    /// <summary>When the call ends if it has to queue for all the time that it may.</summary>
    public TimeSpan LatestEnd => Deadline + Options.QueueTime;

    public bool CanMove { get; }

    /// <summary>See <see cref="StoreTransaction.UseReserve"/>.</summary>
    public bool MayUseReserve { get; init; }

    /// <summary>The refusal after which the next attempt asks for the reserve; null for an ordinary attempt.</summary>
    public StoreFullException? Refusal { get; set; }

    /// <summary>
    /// The session that assigned the write's sequence number; none until a number is assigned. It stays the same if the
    /// write moves to another group after a merge.
    /// </summary>
    public SessionId Session { get; private set; }

    /// <summary>The session of the last attempt. It names the write in the leader's line for locks.</summary>
    public SessionId LastSession { get; private set; }

    /// <summary>The sequence number in the session; 0 until one is assigned.</summary>
    public ulong Sequence { get; private set; }

    /// <summary>
    /// The session's lowest unanswered sequence number, as last sent with this write. Invariant: all lower sequence
    /// numbers had been answered by then.
    /// </summary>
    public ulong FirstUnacknowledged { get; set; }

    /// <summary>An attempt is under way.</summary>
    public bool IsSent { get; set; }

    /// <summary>
    /// Whether an earlier attempt ended without an answer, so that the write may be applied under its sequence number,
    /// now or later. Only the group that received it, or that group's merge target, knows the outcome.
    /// </summary>
    public bool MayBeApplied { get; set; }

    /// <summary>How many times the call has found its keys locked.</summary>
    public int LockWaits { get; set; }

    /// <summary>When the write last stopped waiting for a lock.</summary>
    public TimeSpan RetriedAt { get; set; }

    /// <summary>Whether the leader keeps a lock free for this prepare, so that its whole line waits for it.</summary>
    public bool IsCalled { get; set; }

    public bool IsEnded => Task.IsCompleted;

    /// <summary>
    /// Whether an overloaded lane may end this call early, as not applied. The last steps of a transaction release
    /// locks, and the writes that may use the reserve keep the cluster running.
    /// </summary>
    public bool MayBeShed => !IsSent && !MayUseReserve && !EndsTransaction(Kind, Encoded)
        && (!MayBeApplied || Options.Faults.Has(FaultPoint.UnansweredWriteIsShed));

    /// <summary>Whether a write must not wait behind data: it releases locks, renews one, or registers a grain.</summary>
    public bool IsUrgent
    {
        get
        {
            if (MayUseReserve || EndsTransaction(Kind, Encoded)) return true;
            var keys = new OperationKeys(ParsedOperation.Parse(Encoded, Client.Limits, out _));
            return keys.MoveNext() && ReservedKeys.IsOfRunningProcess(keys.Key);
        }
    }

    public static bool EndsTransaction(RequestKind kind, byte[] encoded) => kind == RequestKind.Write
        && Operation.KindOf(encoded) is OperationKind.Decide or OperationKind.Finish or OperationKind.Forget;

    public void Number(SessionId session, ulong sequence) =>
        (Session, LastSession, Sequence) = (session, session, sequence);

    /// <summary>
    /// Clears the sequence number. Call this only when the write can never be applied under that number.
    /// </summary>
    public void ForgetNumber()
    {
        (Session, Sequence, FirstUnacknowledged) = (SessionId.None, 0, 0);
        MayBeApplied = false;
    }

    /// <summary>Cancels the call when the token is cancelled. A write already sent may still be applied.</summary>
    public void Observe(CancellationToken token)
    {
        if (token.CanBeCanceled)
            _cancellation =
                token.UnsafeRegister(static (operation, token) => ((PendingOperation)operation!).Cancel(token), this);
    }

    public void End(in OperationAnswer answer)
    {
        if (_expected is { } expected && answer.Status != expected) Fail(KvClient.Refused(answer.Status));
        else NoteEnded(TrySetResult(answer));
    }

    public void Fail(Exception failure) => NoteEnded(TrySetException(failure));

    private void Cancel(CancellationToken token) => NoteEnded(TrySetCanceled(token));

    /// <param name="endedNow">False if the call had already ended.</param>
    private void NoteEnded(bool endedNow)
    {
        if (!endedNow) return;
        Client.Queue.Remove(Kind, Encoded.Length, Options);
        _cancellation.Unregister();
    }

    /// <summary>Fails an overdue call with an exception that says whether it may have been applied.</summary>
    public void Expire(string why)
    {
        if (Kind == RequestKind.Write && (IsSent || MayBeApplied))
            Fail(new OutcomeUnknownException("No answer before the deadline "
            + $"({why}); the write may or may not be applied. Read before writing again."));
        else Fail(new UnavailableException($"No replica could serve the call before its deadline ({why}); nothing was "
            + "changed. See `status` for which nodes are up, and try again."));
    }
}
