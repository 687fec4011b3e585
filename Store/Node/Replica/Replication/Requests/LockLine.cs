using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// The writes that a lock has refused, in the order of their first refusal. A later prepare that would lock what one of
/// them needs is refused too, and the first of them is called when its keys are free. Only the leader has a line, and a
/// new leader begins with an empty one. Used only within the replica's turn.
/// </summary>
/// <remarks>
/// Safety never depends on the line. It adds no deadlock either: a prepare yields only to earlier places of this group,
/// and never if its transaction holds a lock here.
/// </remarks>
internal sealed class LockLine(Replica replica)
{
    /// <summary>Writes that find the line full get no place. They yield to all places, and back off.</summary>
    public const int MaxPlaces = 1024;

    private const int MaxClaimBytes = 1 << 20;

    /// <summary>
    /// How long a question is held. Without one, a place is kept for this time and its client's step.
    /// </summary>
    private static readonly TimeSpan Timeout = LongPoll.MaxWait;

    /// <summary>The longest step that counts, because a client that has died holds up the line for its step.</summary>
    private static readonly TimeSpan MaxStepTime = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// A lock stays while its deciding group is down. So when a place has waited this long for a lock, all places whose
    /// keys are locked let others pass for one <see cref="Timeout"/>. They must do so together, or one would always
    /// hold.
    /// </summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromSeconds(1.5);

    /// <summary>How often the places are looked at while no entry is applied and no client asks.</summary>
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(10);

    private readonly List<LockPlace> _places = [];
    private readonly Dictionary<LockTicket, LockPlace> _byTicket = [];
    private long _claimBytes;
    private ulong _rangeVersion;
    private (LogIndex Applied, TimeSpan At) _served;
    private bool _hasChanged;

    // The step that any client has told last. It counts for the places whose clients have not asked yet.
    private TimeSpan _stepTime;

    // The end of the latest period in which locked places let others pass.
    private TimeSpan _othersPassUntil;

    public bool IsEmpty => _places.Count == 0;

    private GroupState State => replica.State;

    /// <summary>
    /// Returns a well-formed batch in which the prepares that must wait are replaced by their refusals.
    /// </summary>
    /// <remarks>
    /// A refusal goes through the log, because the session may hold the answer to an earlier attempt.
    /// </remarks>
    public ReadOnlyMemory<byte> Judge(ReadOnlyMemory<byte> batch)
    {
        if (_claimBytes == 0 || replica.Faults.Has(FaultPoint.LockLineIgnored)) return batch;
        CommandBatchWriter? judged = null;
        int count = 0;
        for (var commands = new CommandBatchReader(batch.Span); commands.MoveNext(); count++)
        {
            bool yields = MustYield(in commands);
            if (yields) judged ??= CopyFirst(batch.Span, count);
            judged?.AddAs(in commands, yields ? Operation.Yield : commands.Operation);
        }
        return judged is null ? batch : judged.Finish();
    }

    /// <summary>
    /// Keeps the places of a well-formed batch's writes until it is answered, however slow the log is.
    /// </summary>
    public void NoteQueued(RequestInput request)
    {
        if (IsEmpty) return;
        for (var commands = new CommandBatchReader(request.Request.Batch.Span); commands.MoveNext();)
            _byTicket.GetValueOrDefault(TicketOf(in commands))?.Reply = request.Reply;
    }

    /// <summary>Gives places to the refused writes of an applied batch, and ends the places of the others.</summary>
    /// <param name="batch">As the client has sent it.</param>
    public void NoteAnswers(ReadOnlySpan<byte> batch, ReadOnlySpan<byte> answers)
    {
        if ((IsEmpty && !State.Transactions.HasRefused) || State.Level.Number < FeatureLevel.LockLine) return;
        ClearIfRangeChanged();
        var answer = new AnswerBatchReader(answers);
        for (var commands = new CommandBatchReader(batch); commands.MoveNext() && answer.MoveNext();)
        {
            bool isRefused = answer.Status == LockedAnswer.Status || (answer.Status == AnswerStatus.Mismatch
                && Operation.KindOf(commands.Operation) == OperationKind.DeleteRange);
            if (IsEmpty && !isRefused) continue;
            LockTicket ticket = TicketOf(in commands);
            if (_byTicket.TryGetValue(ticket, out LockPlace? place))
            {
                // After Busy, the client sends the write again at once.
                if (answer.Status != AnswerStatus.Busy) NoteAttempt(place, commands.Operation, isRefused);
            }
            // A write whose keys have moved to another group gets the same status as a locked one, but has no claims.
            else if (isRefused && _places.Count < MaxPlaces && ClaimsOf(commands.Operation) is not null)
                _places.Add(_byTicket[ticket] = new LockPlace(ticket) { Since = replica.Now });
        }
    }

    /// <summary>Holds a client's question until its write may be sent again.</summary>
    public void Ask(RequestInput question, LockWaitRequest asked)
    {
        LockPlace? place = _byTicket.GetValueOrDefault(asked.Ticket)
            ?? _byTicket.GetValueOrDefault(asked.Ticket with { Session = SessionId.None });
        if (asked.Times is { Step: var step }) _stepTime = step < MaxStepTime ? step : MaxStepTime;
        if (place is { Claims: not null } && !asked.Leaves)
        {
            if (asked.Times is { } times) (place.StepTime, place.LeavesAt) = (_stepTime, replica.Now + times.Left);
            place.Questions.Add((question, replica.Now));
            _hasChanged = true;
            return;
        }
        if (place is not null && asked.Leaves) Remove(place);
        Answer(question, LockWaitStatus.NoPlace);
    }

    /// <summary>Calls the writes whose keys are free, and forgets those whose clients have left.</summary>
    public void Serve()
    {
        if (IsEmpty) return;
        TimeSpan now = replica.Now;
        if (!_hasChanged && _served.Applied == State.LastApplied.Index && now - _served.At < LookPeriod) return;
        ClearIfRangeChanged();
        for (int i = 0; i < _places.Count; i++)
        {
            LockPlace place = _places[i];
            if (place.Reply is { IsCompleted: false }) place.Since = now;
            bool isAbandoned = place.Questions.Count == 0
                && now - place.Since >= Timeout + (place.StepTime ?? _stepTime);
            // In a line that is longer than the timeout, the first places are always about to leave. If their clients
            // had to say so, every call from the leader would reach a write that has just left.
            if (isAbandoned || (place.Called == 0 && now >= place.LeavesAt))
            {
                Remove(place);
                i--;
            }
            else if (place.Claims is { } claims) Serve(place, claims, i, now);
        }
        (_served, _hasChanged) = ((State.LastApplied.Index, now), false);
    }

    /// <summary>Ends all places. Their clients send their writes again.</summary>
    public void Clear()
    {
        while (!IsEmpty) Remove(_places[^1]);
    }

    private void Serve(LockPlace place, LockClaims claims, int index, TimeSpan now)
    {
        bool areReadsLocked = claims.AreReadsLocked(State.Transactions.Locks);
        if (areReadsLocked && place is { IsProbablyStale: false, KeepsOrder: false })
            place.IsProbablyStale = place.NeedsSearch = true;
        if (place.NeedsSearch || (place.Ahead is { } ahead && !MustWaitFor(ahead, place)))
            (place.Ahead, place.NeedsSearch) = (place.Yields ? FindAhead(claims, place, index) : null, false);
        bool isLocked = place.Ahead is null && (areReadsLocked || claims.AreWritesLocked(State.Transactions.Locks));
        place.IsFree = place.Ahead is null && !isLocked;
        place.LockedSince = isLocked ? place.LockedSince ?? now : place.Ahead?.LockedSince;
        if (now - place.LockedSince >= MaxHold && now - _othersPassUntil >= MaxHold) _othersPassUntil = now + Timeout;
        bool letsOthersPass = isLocked && now < _othersPassUntil;
        place.HoldsOthers = !letsOthersPass;
        if (place.IsFree) place.Called += place.Questions.Count;
        while (place.Questions is [var (question, since), ..] && (place.IsFree || now - since >= Timeout))
        {
            Answer(question, place.IsFree ? LockWaitStatus.Free : LockWaitStatus.Waiting);
            place.Questions.RemoveAt(0);
            place.Since = now;
        }
    }

    private void NoteAttempt(LockPlace place, ReadOnlySpan<byte> bytes, bool isRefused)
    {
        place.Called = Math.Max(0, place.Called - 1);
        if (!isRefused)
        {
            if (place is { Called: 0, Questions: [] }) Remove(place);
            return;
        }
        (place.Since, place.NeedsSearch) = (replica.Now, true);
        if (place is { IsProbablyStale: true, IsFree: true }) (place.IsProbablyStale, place.KeepsOrder) = (false, true);
        if (place.Claims is not null || _claimBytes >= MaxClaimBytes) return;
        place.Claims = ClaimsOf(bytes);
        place.Yields = MayYield(bytes);
        _claimBytes += place.Claims?.Bytes ?? 0;
    }

    /// <summary>
    /// Only a prepare takes locks, so no other write yields. After a merge, a transaction can have several parts in one
    /// group, and the places ahead may wait for its first part.
    /// </summary>
    private bool MayYield(ReadOnlySpan<byte> bytes) => Operation.KindOf(bytes) == OperationKind.Prepare
        && State.Transactions.PartsOf(TransactionStep.Of(bytes).Id).Length == 0;

    private bool MustYield(in CommandBatchReader command)
    {
        if (!MayYield(command.Operation)) return false;
        LockPlace? own = _byTicket.GetValueOrDefault(TicketOf(in command));
        LockClaims? claims = own?.Claims ?? ClaimsOf(command.Operation);
        int index = own is null ? _places.Count : _places.IndexOf(own);
        return claims is not null && FindAhead(claims, own, index) is not null;
    }

    /// <summary>
    /// A prepare is unique by its transaction's id, and its client may send it again in another session.
    /// </summary>
    private static LockTicket TicketOf(in CommandBatchReader command) => LockTicket.Of(
        Operation.KindOf(command.Operation) == OperationKind.Prepare ? SessionId.None : command.Session,
        command.Operation);

    private LockClaims? ClaimsOf(ReadOnlySpan<byte> operation) =>
        LockClaims.Of(ParsedOperation.Parse(operation, State.Limits, out _), State);

    /// <summary>The nearest place before an index to which a prepare must yield.</summary>
    private LockPlace? FindAhead(LockClaims claims, LockPlace? own, int index)
    {
        while (--index >= 0)
            if (MustWaitFor(_places[index], own) && _places[index].Claims!.ConflictsWith(claims)) return _places[index];
        return null;
    }

    /// <summary>Whether a prepare waits for an earlier place, provided that their claims conflict.</summary>
    private static bool MustWaitFor(LockPlace ahead, LockPlace? own) =>
        ahead.HoldsOthers && !(ahead.IsProbablyStale && own?.IsProbablyStale == true);

    /// <summary>After a split or a merge, a place may claim keys of another group.</summary>
    private void ClearIfRangeChanged()
    {
        if (_rangeVersion != State.Descriptor.RangeVersion) Clear();
        _rangeVersion = State.Descriptor.RangeVersion;
    }

    private void Remove(LockPlace place)
    {
        _places.Remove(place);
        _byTicket.Remove(place.Ticket);
        _claimBytes -= place.Claims?.Bytes ?? 0;
        (place.HoldsOthers, place.Ahead, _hasChanged) = (false, null, true);
        foreach ((RequestInput question, _) in place.Questions) Answer(question, LockWaitStatus.NoPlace);
    }

    private void Answer(RequestInput question, LockWaitStatus status) =>
        replica.Answer(question, new GroupReply(GroupReplyStatus.Answered, (byte[])[(byte)status], replica.Host.Name));

    private static CommandBatchWriter CopyFirst(ReadOnlySpan<byte> batch, int count)
    {
        var copy = new CommandBatchWriter();
        for (var commands = new CommandBatchReader(batch); copy.Count < count && commands.MoveNext();)
            copy.AddAs(in commands, commands.Operation);
        return copy;
    }
}
