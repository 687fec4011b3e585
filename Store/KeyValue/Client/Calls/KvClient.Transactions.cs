using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>Reads with versions, and transactions.</content>
public sealed partial class KvClient
{
    private static readonly TimeSpan FinishTimeout = TimeSpan.FromSeconds(1);

    private readonly TransactionFinisher _finisher;
    private TransactionLoop? _callbacks;

    internal TransactionCoordinator Coordinator { get; }

    private TransactionLoop Callbacks => _callbacks ?? LazyInitializer.EnsureInitialized(ref _callbacks, CreateLoop);

    /// <summary>
    /// Waits, for a second at most, until this client's answered transactions have unlocked their keys. A host calls it
    /// before it closes the connection; otherwise the keys stay locked until the groups notice that the client is gone.
    /// </summary>
    public Task FinishTransactionsAsync() =>
        Attempt.WithinAsync(_finisher.WhenIdleAsync(), false, FinishTimeout, _time);

    private async Task<VersionedValue?> ReadCoreAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) key = Copy(key);
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(key, options.Family, routes.Limits);
        RequestKind kind = KindOf(options.Consistency);
        var read = new ReadBatchWriter();
        read.AddRow(options.Family, key.Span);
        byte[] encoded = read.ToArray();
        GroupId group = routes.Ranges.Find(key.Span).Group;
        OperationAnswer answer =
            await Send(group, kind, encoded, deadline, expected: null, canMove: true, cancellationToken);
        if (answer.Status == AnswerStatus.NotFound) return null;
        Require(answer, AnswerStatus.Row);
        return new VersionedValue(answer.Content, answer.Version.Version, answer.Version.TimeLeft);
    }

    /// <inheritdoc/>
    public async Task<T> TransactAsync<T>(Func<StoreTransaction, Task<T>> work,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return await Callbacks.RunAsync(
            call => StoreTransaction.TryWorkAsync(this, work, call, cancellationToken), cancellationToken);
    }

    private TransactionLoop CreateLoop() => new(_time, Options.BoundedTimeout, () =>
    {
        lock (_lock) return _random.NextUnit();
    }, static (_, message) => new ConflictException(message));

    private Task<TransactionResult> CommitCoreAsync(StoreTransaction transaction, CancellationToken token) =>
        transaction.JoinConditions() is { } joined
            ? CommitJoinedAsync(transaction, joined, token)
            : CommitAsync(NextDeadline(), transaction.Conditions, transaction.Writes, token,
                transaction.MayUseReserve);

    private async Task<TransactionResult> CommitJoinedAsync(
        StoreTransaction transaction, (TransactionCondition Condition, int Index)[] joined, CancellationToken token)
    {
        int conditions = transaction.Conditions.Count;
        TransactionResult result =
            await CommitAsync(NextDeadline(), Array.ConvertAll(joined, static one => one.Condition),
            transaction.Writes, token, transaction.MayUseReserve);
        if (result.Conflict is not { Condition: var sent } conflict) return result;
        int index = conflict.Counter is null ? joined[sent].Index : sent - joined.Length + conditions;
        return result with { Conflict = conflict with { Condition = index } };
    }

    /// <summary>
    /// Validates and commits a transaction. The single-group case is handled inline, to avoid the cost of another async
    /// state machine.
    /// </summary>
    internal async Task<TransactionResult> CommitAsync(TimeSpan deadline,
        IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes, CancellationToken token, bool mayUseReserve = false)
    {
        if (Routes is null)
        {
            conditions = [.. conditions.Select(static c => c with { Key = Copy(c.Key), Value = Copy(c.Value) })];
            writes = [.. writes.Select(static w => w with { Key = Copy(w.Key), Value = Copy(w.Value) })];
        }
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, token);
        if (conditions.Count + writes.Count == 0)
            throw new KeyValueArgumentException(
                "BadArgument", "The transaction is empty; it needs a condition or a write.");
        (long builtBytes, bool hasRanges) = Check(conditions, writes, routes.Limits);
        // Encode before the next await, because the caller may change its keys and values once it has the task.
        byte[] encoded = Operation.Transaction(conditions, writes);
        // Whether a transaction is too large must not depend on what its sender happens to remember.
        bool hasPatch = builtBytes > 0;
        if (hasPatch && encoded.Length + builtBytes > routes.Limits.MaxBatchBytes) throw new PatchRefusedException();
        // The log's format has no transaction with both a patch and a write that depends on its row.
        if (hasPatch && writes.Any(static write => write.Derivation != Derivation.None))
            throw new PatchRefusedException();
        if (encoded.Length > routes.Limits.MaxBatchBytes)
            throw new KeyValueArgumentException("BatchTooLarge",
                $"The transaction has {encoded.Length} bytes; at most {routes.Limits.MaxBatchBytes} are allowed.");
        TransactionContent? withRanges = hasRanges ? CopyWithRanges(encoded, conditions, routes.Limits) : null;
        GroupId? owner = FindSoleOwner(routes.Ranges, conditions, writes);
        int writeCount = writes.Count;
        if (owner is not null)
        {
            OperationAnswer answer =
                await SendWrite(owner.Value, encoded, deadline, canMove: true, token, mayUseReserve);
            if (answer.Status != AnswerStatus.WrongRange) return ResultOf(answer, encoded, writeCount);
        }
        return await Coordinator.CommitAsync(
            withRanges ?? TransactionContent.Of(encoded, routes.Limits), deadline, token, mayUseReserve);
    }

    private static (long BuiltBytes, bool HasRanges) Check(
        IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes, StoreLimits limits)
    {
        (long builtBytes, bool hasRanges) = (0, false);
        for (int i = 0; i < conditions.Count; i++)
        {
            TransactionCondition condition = conditions[i];
            ArgumentChecks.Check(condition, limits);
            hasRanges |= condition.Range is not null;
        }
        for (int i = 0; i < writes.Count; i++)
        {
            WriteOperation write = writes[i];
            ArgumentChecks.Check(write, limits);
            if (write.IsPatch) builtBytes += RowPatch.Of(write.Key.Span, write.Value!.Value.Span).Length;
        }
        return (builtBytes, hasRanges);
    }

    /// <summary>The encoded transaction lacks the rows of its ranges, without which they cannot be divided among groups.</summary>
    private static TransactionContent CopyWithRanges(byte[] encoded, IReadOnlyList<TransactionCondition> conditions, StoreLimits limits)
    {
        ParsedOperation.Parse(encoded, limits, out AnswerStatus status);
        if (status != AnswerStatus.Ok) throw Refused(status);
        var content = TransactionContent.Of(encoded, limits);
        for (int i = 0; i < conditions.Count; i++) content.Conditions[i] = content.Conditions[i] with { Range = conditions[i].Range };
        return content;
    }

    /// <summary>
    /// Sends the transaction that a grain's write usually is: a put that requires its row's version and a missing guard.
    /// Unless the answer says that it is committed, nothing was changed.
    /// </summary>
    /// <returns>Null if nothing was sent, because the transaction needs the checks and steps of any other.</returns>
    internal Task<OperationAnswer>? TrySendGuardedPut(
        byte[] key, long version, ReadOnlyMemory<byte> guard, ReadOnlyMemory<byte> value, bool isPatch, CancellationToken token)
    {
        if (Routes is not { Ranges: var ranges, Limits: var limits }
            || key.Length > limits.MaxKeyBytes || value.Length > limits.MaxValueBytes) return null;
        GroupId owner = ranges.Find(key).Group;
        if (ranges.Find(guard.Span).Group != owner) return null;
        byte[] encoded = Operation.GuardedPut(new(key, version), new(guard, Version: 0), new(key, value) { IsPatch = isPatch });
        return encoded.Length <= limits.MaxBatchBytes ? SendWrite(owner, encoded, NextDeadline(), canMove: true, token) : null;
    }

    /// <summary>Sends a transaction with one increment. One key needs none of the lists and steps of any other.</summary>
    private async Task<long> IncrementCoreAsync(StoreBytes key, long by, TimeSpan? timeToLive, CancellationToken token)
    {
        TimeSpan deadline = NextDeadline();
        var write = new WriteOperation(key.Required, ReadOnlyMemory<byte>.Empty)
        {
            Derivation = Derivation.Increment,
            Amount = by,
            TimeToLive = timeToLive,
        };
        if (Routes is not { } routes) return (await CommitAsync(deadline, [], [write], token)).Counters[0];
        ArgumentChecks.Check(write, routes.Limits);
        OperationAnswer answer = await Write(routes, deadline, write.Key, Operation.OneWrite(write), AnswerStatus.Committed, token);
        return WriteResults.Read(answer.Content, [0], out _) is [var counter]
            ? counter
            : throw new InvalidDataException("The group sent no counter.");
    }

    /// <summary>The group that owns all keys of a transaction; null if they lie in several.</summary>
    /// <remarks>Unlike <see cref="RangeMap.OwnersOf"/>, this need not parse the encoded transaction.</remarks>
    private static GroupId? FindSoleOwner(
        RangeMap ranges, IReadOnlyList<TransactionCondition> conditions, IReadOnlyList<WriteOperation> writes)
    {
        GroupId owner = ranges.Find((writes.Count > 0 ? writes[0].Key : conditions[0].Key).Span).Group;
        for (int i = 0; i < conditions.Count; i++)
        {
            TransactionCondition condition = conditions[i];
            if (ranges.Find(condition.Key.Span).Group != owner) return null;
            if (condition.Range is { } range && ranges.FindBefore(range.End.Span).Group != owner) return null;
        }
        for (int i = 1; i < writes.Count; i++)
            if (ranges.Find(writes[i].Key.Span).Group != owner) return null;
        return owner;
    }

    /// <summary>Sends a write and returns the answer without checking its status.</summary>
    /// <param name="canMove">Whether the write waits for locks and follows its keys to another group.</param>
    internal Task<OperationAnswer> SendWrite(GroupId group, byte[] operation, TimeSpan deadline, bool canMove,
        CancellationToken token, bool mayUseReserve = false) =>
        Send(group, RequestKind.Write, operation, deadline, expected: null, canMove, token, mayUseReserve);

    /// <summary>Sends a write of many keys. If they lie in several groups, the answer is WrongRange.</summary>
    private Task<OperationAnswer> SendToOneGroup(byte[] operation, TimeSpan deadline, CancellationToken token) =>
        Routes!.Ranges.OwnersOf(operation, Limits) is (var owner, null)
            ? SendWrite(owner.Group, operation, deadline, canMove: true, token)
            : Task.FromResult(new OperationAnswer(AnswerStatus.WrongRange));

    private TransactionResult ResultOf(in OperationAnswer answer, byte[] transaction, int writes)
    {
        // Take the key from the encoded transaction, because the caller may have reused its buffers by now.
        if (answer.Status == AnswerStatus.Conflict)
            return new TransactionResult(TransactionContent.Of(transaction, Limits).ConflictOf(answer), []);
        if (answer.Status == AnswerStatus.Mismatch) throw new PatchRefusedException();
        Require(answer, AnswerStatus.Committed);
        long[] versions = new long[writes];
        Array.Fill(versions, answer.Version.Version);
        if (answer.Content is null) return new TransactionResult(null, versions);
        long[] counters = WriteResults.Read(answer.Content, versions, out TimeSpan?[] timesLeft);
        return new TransactionResult(null, versions) { Counters = counters, TimesLeft = timesLeft };
    }
}
