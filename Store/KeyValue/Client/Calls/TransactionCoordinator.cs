namespace Orleans.Raft.KeyValue;

/// <summary>
/// Commits a client's transactions that span several groups. A transaction is divided into one part per group. All
/// parts except the first are prepared. The group of the first part then decides whether the transaction commits.
/// <c>PROTOCOLS.md</c> explains the steps. Thread-safe.
/// </summary>
internal sealed class TransactionCoordinator(KvClient client, TransactionFinisher finisher)
{
    /// <summary>
    /// How long groups wait for the decision of a first attempt. A client that dies leaves keys locked for about this
    /// long.
    /// </summary>
    private const int FirstPatienceMilliseconds = 1000;

    private readonly Lock _lock = new();

    // The highest abort counter that any group has reported. A group raises its abort counter to abort overdue
    // transactions, and rejects only decisions with a lower abort counter. So the highest value can be used for all
    // groups.
    private long _abortCounter;

    /// <summary>How long this client's decisions take.</summary>
    public StepTime DecisionTime { get; init; } = new();

    /// <summary>Applies all of a transaction or nothing, at one moment.</summary>
    /// <param name="deadline">On the client's clock.</param>
    public async Task<TransactionResult> CommitAsync(
        TransactionContent transaction, TimeSpan deadline, CancellationToken token, bool mayUseReserve = false)
    {
        long patience = FirstPatienceMilliseconds;
        for (bool isFirst = true; ; isFirst = false)
        {
            TransactionPart[] parts = TransactionPart.Divide(transaction, client.Ranges!);
            TimeSpan start = client.Now;
            await AttemptAsync(parts, new Call(deadline, patience, isFirst, mayUseReserve, token));
            if (parts[0].HasSucceeded) return TransactionPart.JoinResults(parts, transaction.Writes.Count);
            if (await FindFirstConflictAsync(transaction, parts, deadline, token) is { } conflict)
                return new TransactionResult(conflict, []);
            foreach (TransactionPart part in parts)
            {
                if (part.Answer.Status == AnswerStatus.Mismatch) throw new PatchRefusedException();
                if (part.Answer.Status
                    is not (0 or AnswerStatus.Committed or AnswerStatus.WrongRange or AnswerStatus.Aborted))
                    throw KvClient.Refused(part.Answer.Status);
            }
            if (client.Now >= client.EndOf(deadline))
                throw NotCommitted("its keys were locked or moved to other groups");
            // After a slow attempt, ask the groups to wait longer for the next decision. Otherwise they would abort
            // every attempt as overdue.
            patience = Math.Clamp(2 * (long)(client.Now - start).TotalMilliseconds, patience,
                TransactionStep.MaxPatienceMilliseconds);
        }
    }

    private async Task AttemptAsync(TransactionPart[] parts, Call call)
    {
        TransactionPart deciding = parts[0];
        ReadOnlyMemory<byte> key = deciding.Content.FindBounds().First;
        // Transaction ids need a session id. To open a session, send a no-op: a Forget for a nonexistent transaction.
        if (!client.TransactionIds.HasSession)
            await SendEarlyStepAsync(deciding, TransactionStep.Forget(default, key.Span), mayWait: true, call);
        Identity identity;
        lock (_lock) identity = new Identity(client.TransactionIds.Next(client.FirstNumber), key, _abortCounter);

        TransactionPart[] others = parts[1..];
        byte[] decision = TransactionStep.Decide(identity.Id, key.Span, identity.AbortCounter,
            others.Select(static part => part.Content.FindBounds()), deciding.Content);
        // The decision lists the bounds of all parts, and a range can have thousands.
        if (decision.Length > client.Limits.MaxBatchBytes + client.Limits.MaxKeyBytes + TransactionStep.OverheadBytes)
            throw KvClient.Refused(AnswerStatus.BatchTooLarge);
        bool isPrepared = false;
        try
        {
            isPrepared = await PrepareAllAsync(others, identity, call);
        }
        finally
        {
            if (!isPrepared) finisher.Abort(identity.Id, others);
        }
        if (!isPrepared) return;

        // If this throws, only the deciding group knows the outcome. The other groups will ask it.
        try
        {
            TimeSpan sentAt = client.Now;
            deciding.Answer = await client.SendWrite(
                deciding.Owner.Group, decision, call.Deadline, canMove: true, call.Token, call.MayUseReserve);
            DecisionTime.Note(client.Now - sentAt);
        }
        catch (KeyValueException refusal) when (refusal is StoreFullException or UnavailableException)
        {
            // The decision is never applied, so abort. The locks must not block the deletes that would free space.
            finisher.Abort(identity.Id, others);
            throw;
        }
        if (deciding.HasSucceeded) finisher.Commit(identity.Id, key, others);
        else finisher.Abort(identity.Id, others);
        if (deciding.Answer.Status != AnswerStatus.Aborted) return;
        lock (_lock) _abortCounter = Math.Max(_abortCounter, deciding.Answer.Version.Version);
    }

    /// <summary>
    /// Prepares the parts. If there are several, the first attempt prepares them in parallel and never waits for a
    /// lock. All other attempts prepare them one by one in descending key order, and wait for locks. So a transaction
    /// waits only for keys that are lower than every key it has locked, which rules out deadlocks.
    /// </summary>
    private async Task<bool> PrepareAllAsync(TransactionPart[] parts, Identity identity, Call call)
    {
        if (call.IsFirstAttempt && parts.Length > 1)
        {
            await Tasks.AwaitAllAsync(Array.ConvertAll(parts,
                part => PrepareAsync(part, identity, mayWait: false, precedesWait: false, call)));
            return Array.TrueForAll(parts, static part => part.HasSucceeded);
        }
        for (int i = parts.Length - 1; i >= 0; i--)
        {
            await PrepareAsync(parts[i], identity, mayWait: true, precedesWait: i > 0, call);
            if (!parts[i].HasSucceeded) return false;
        }
        return true;
    }

    /// <param name="precedesWait">
    /// Whether another prepare follows, which may wait in line until the deadline. The group must then be patient for
    /// longer than that, because resolving one transaction as overdue aborts all others that are waiting too.
    /// </param>
    private async Task PrepareAsync(TransactionPart part, Identity identity, bool mayWait, bool precedesWait, Call call)
    {
        long left = Math.Max(0, (long)(client.EndOf(call.Deadline) - client.Now).TotalMilliseconds);
        long patience = precedesWait
            ? Math.Min(left + FirstPatienceMilliseconds, TransactionStep.MaxPatienceMilliseconds)
            : Math.Min(left, call.PatienceMilliseconds);
        byte[] prepare =
            TransactionStep.Prepare(
                identity.Id, identity.DecidingKey.Span, identity.AbortCounter, patience, part.Content);
        part.MayHoldLocks = true;
        part.Answer = await SendEarlyStepAsync(part, prepare, mayWait, call);
        part.MayHoldLocks = part.HasSucceeded;
    }

    /// <summary>
    /// Sends a step that precedes the decision. Even if its outcome is unknown, the transaction has not committed.
    /// </summary>
    private async Task<OperationAnswer> SendEarlyStepAsync(TransactionPart part, byte[] step, bool mayWait, Call call)
    {
        try
        {
            return await client.SendWrite(
                part.Owner.Group, step, call.Deadline, canMove: mayWait, call.Token, call.MayUseReserve);
        }
        catch (UnavailableException)
        {
            // The step is never applied, so the group needs no abort.
            part.MayHoldLocks = false;
            throw;
        }
        catch (OutcomeUnknownException)
        {
            throw NotCommitted($"{part.Owner.Group} did not answer");
        }
    }

    /// <summary>
    /// Finds the first condition that fails; null if no group reported a conflict. Conditions before the reported one
    /// are checked now if no group has checked them. So are all of them if an increment failed, since a conflict comes first.
    /// </summary>
    private async Task<TransactionConflict?> FindFirstConflictAsync(
        TransactionContent transaction, TransactionPart[] parts, TimeSpan deadline, CancellationToken token)
    {
        TransactionConflict? found =
            parts.Select(part => part.FindConflict(transaction.Conditions.Count)).OfType<TransactionConflict>()
                .MinBy(conflict => conflict.Condition);
        if (found is null && !Array.Exists(parts, static part => part.Answer.Status is AnswerStatus.NotANumber or AnswerStatus.Overflow))
            return null;
        int end = found?.Condition ?? int.MaxValue;
        int[] places = [.. parts.SelectMany(part => part.UncheckedConditions).Where(i => i < end).Distinct().Order()];
        if (places.Length == 0) return found;
        TransactionCondition[] earlier = Array.ConvertAll(places, i => transaction.Conditions[i]);
        try
        {
            TransactionResult check = await client.CommitAsync(deadline, earlier, [], token);
            return check.Conflict is { } first ? first with { Condition = places[first.Condition] } : found;
        }
        catch (OutcomeUnknownException)
        {
            throw NotCommitted("a group did not say whether its conditions hold");
        }
    }

    private static UnavailableException NotCommitted(string why) => new(
        $"The transaction did not commit before its deadline ({why}); nothing was changed. Try again.");

    private readonly record struct Call(
        TimeSpan Deadline, long PatienceMilliseconds, bool IsFirstAttempt, bool MayUseReserve, CancellationToken Token);

    /// <summary>The values that all steps of one attempt share.</summary>
    private readonly record struct Identity(TransactionId Id, ReadOnlyMemory<byte> DecidingKey, long AbortCounter);
}
