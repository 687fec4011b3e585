using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The store's client. It checks arguments, routes by key, batches the calls to each group, and ends every call by its
/// deadline. It retries unanswered writes safely, using one session per group. Thread-safe; one per process is enough.
/// </summary>
public sealed partial class KvClient : IKeyValueStore, IAsyncDisposable
{
    /// <summary>As many as a varint of five bytes holds.</summary>
    private const int OwnNumberBits = 35;

    private readonly TimeProvider _time;
    private readonly long _startTimestamp;
    private readonly Lock _lock = new();
    private readonly ulong _ownNumber;
    private SplitMix64 _random;

    /// <param name="scheduler">Where the client's own work runs.</param>
    /// <param name="seed">Seeds the jitter of retries and the numbers of writes. Clients need different ones.</param>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem.</exception>
    internal KvClient(IStoreConnection connection, TimeProvider time, TaskScheduler scheduler, KvClientOptions options,
        ulong seed)
    {
        IReadOnlyList<string> problems = options.Validate();
        if (problems.Count > 0) throw new ArgumentException(string.Join(" ", problems), nameof(options));
        Connection = connection;
        Scheduler = scheduler;
        Options = options;
        _time = time;
        _startTimestamp = time.GetTimestamp();
        _random = new SplitMix64(seed);
        _ownNumber = new SplitMix64(~seed).Next() >> (64 - OwnNumberBits);
        _finisher = new TransactionFinisher(this, time);
        Coordinator = new TransactionCoordinator(this, _finisher);
        Queue = new SendQueue(this);
    }

    private KvClient(KvClient shared, KvClientOptions options)
    {
        (Connection, Scheduler, Known, Queue) = (shared.Connection, shared.Scheduler, shared.Known, shared.Queue);
        (_time, _startTimestamp, _ownNumber) = (shared._time, shared._startTimestamp, shared._ownNumber);
        (_finisher, TransactionIds, Options) = (shared._finisher, shared.TransactionIds, options);
        (_attemptTime, IsForApplications) = (shared._attemptTime, shared.IsForApplications);
        lock (shared._lock) _random = new SplitMix64(shared._random.Next());
        Coordinator = new TransactionCoordinator(this, _finisher) { DecisionTime = shared.Coordinator.DecisionTime };
    }

    public KvClientOptions Options { get; }

    /// <summary>
    /// Where this client begins to count its writes and transactions. A client can outlive its cluster, and a new
    /// cluster gives out the same session ids again, so two clients can come to share one. With numbers that lie far
    /// apart, neither gets the other's answers. A connection that names no cluster ends with its store.
    /// </summary>
    internal ulong FirstNumber => Routes?.Cluster is { } cluster && cluster != Guid.Empty ? _ownNumber : 0;

    internal IStoreConnection Connection { get; }

    internal TaskScheduler Scheduler { get; }

    /// <summary>The map of keys. Clients of one connection may share it, also with that connection.</summary>
    internal KnownRoutes Known { get; init; } = new();

    /// <inheritdoc cref="Rounds.Loop"/>
    internal TaskScheduler LaneScheduler
    {
        init => Queue.Rounds.Loop = value;
    }

    internal SendQueue Queue { get; }

    internal TransactionIdSource TransactionIds { get; } = new();

    internal StoreLimits Limits => Routes!.Limits;

    /// <summary>The range map as this client knows it; null until it is first loaded.</summary>
    internal RangeMap? Ranges => Routes?.Ranges;

    private StoreRoutes? Routes => Known.Current;

    internal TimeSpan Now => _time.GetElapsedTime(_startTimestamp);

    private Task PutCoreAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family, CancellationToken cancellationToken)
    {
        // The most frequent call returns its operation's task directly, to avoid an async state machine.
        return Routes is { } routes
            ? Put(routes, NextDeadline(), key, value, family, cancellationToken)
            : PutFirstAsync(Copy(key), Copy(value), family, cancellationToken);
    }

    private async Task PutFirstAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, ColumnFamily family, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        await Put(await LoadRoutesAsync(deadline, cancellationToken), deadline, key, value, family, cancellationToken);
    }

    private Task Put(StoreRoutes routes, TimeSpan deadline, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value,
        ColumnFamily family, CancellationToken cancellationToken)
    {
        try
        {
            ArgumentChecks.CheckKey(key, family, routes.Limits);
            ArgumentChecks.CheckValue(value, routes.Limits);
            return Write(
                routes, deadline, key, Operation.Put(family, key.Span, value.Span), AnswerStatus.Ok, cancellationToken);
        }
        catch (Exception refused) when (refused is KeyValueException or ObjectDisposedException)
        {
            return Task.FromException(refused);
        }
        catch (OperationCanceledException)
        {
            return Task.FromCanceled(cancellationToken);
        }
    }

    private async Task AppendCoreAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> suffix,
        ColumnFamily family, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) (key, suffix) = (Copy(key), Copy(suffix));
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(key, family, routes.Limits);
        ArgumentChecks.CheckValue(suffix, routes.Limits);
        byte[] operation = Operation.Append(family, key.Span, suffix.Span);
        OperationAnswer answer = await Write(routes, deadline, key, operation, expected: null, cancellationToken);
        if (answer.Status == AnswerStatus.ValueTooLarge)
            throw new ValueLimitException($"The value would grow beyond {routes.Limits.MaxValueBytes} bytes; nothing "
                + "was appended.");
        Require(answer, AnswerStatus.Ok);
    }

    private async Task DeleteCoreAsync(
        ReadOnlyMemory<byte> key, ColumnFamily family, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) key = Copy(key);
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(key, family, routes.Limits);
        await Write(routes, deadline, key, Operation.Delete(family, key.Span), AnswerStatus.Ok, cancellationToken);
    }

    private async Task<CompareAndSetResult> CompareAndSetCoreAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected,
        ReadOnlyMemory<byte>? replacement, ColumnFamily family, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) (key, expected, replacement) = (Copy(key), Copy(expected), Copy(replacement));
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(key, family, routes.Limits);
        if (expected is { } old) ArgumentChecks.CheckValue(old, routes.Limits);
        if (replacement is { } next) ArgumentChecks.CheckValue(next, routes.Limits);
        byte[] operation = Operation.CompareAndSet(family, key.Span, expected?.ToArray(), replacement?.ToArray());
        OperationAnswer answer = await Write(routes, deadline, key, operation, expected: null, cancellationToken);
        if (answer.Status == AnswerStatus.Mismatch) return new CompareAndSetResult(Applied: false, answer.Value);
        Require(answer, AnswerStatus.Ok);
        return new CompareAndSetResult(Applied: true, Current: null);
    }

    private async Task BatchCoreAsync(IReadOnlyList<WriteOperation> operations, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null)
            operations = [.. operations.Select(static o => o with { Key = Copy(o.Key), Value = Copy(o.Value) })];
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        if (operations.Count == 0)
            throw new KeyValueArgumentException("BadArgument", "A batch needs at least one write.");
        bool hasDeadline = false;
        foreach (WriteOperation operation in operations)
        {
            ArgumentChecks.Check(operation, routes.Limits);
            hasDeadline |= operation.TimeToLive is not null;
        }
        if (hasDeadline)
        {
            await CommitAsync(deadline, [], operations, cancellationToken);
            return;
        }
        byte[] encoded = Operation.Batch(operations);
        if (encoded.Length > routes.Limits.MaxBatchBytes)
            throw new KeyValueArgumentException("BatchTooLarge",
                $"The batch has {encoded.Length} bytes; at most {routes.Limits.MaxBatchBytes} are allowed.");
        OperationAnswer answer = await SendToOneGroup(encoded, deadline, cancellationToken);
        if (answer.Status != AnswerStatus.WrongRange) Require(answer, AnswerStatus.Ok);
        else await Coordinator.CommitAsync(TransactionContent.Of(encoded, routes.Limits), deadline, cancellationToken);
    }

    private async Task<ReadOnlyMemory<byte>?> GetCoreAsync(
        ReadOnlyMemory<byte> key, ReadOptions options, CancellationToken cancellationToken)
    {
        TimeSpan deadline = NextDeadline();
        if (Routes is null) key = Copy(key);
        StoreRoutes routes = Routes ?? await LoadRoutesAsync(deadline, cancellationToken);
        ArgumentChecks.CheckKey(key, options.Family, routes.Limits);
        RequestKind kind = KindOf(options.Consistency);
        byte[] read = ReadBatchWriter.OneGet(options.Family, key.Span);
        GroupId group = routes.Ranges.Find(key.Span).Group;
        OperationAnswer answer =
            await Send(group, kind, read, deadline, expected: null, canMove: true, cancellationToken);
        if (answer.Status == AnswerStatus.NotFound) return null;
        Require(answer, AnswerStatus.Value);
        return answer.Value;
    }

    /// <summary>Merges in routes that the client received without asking for them.</summary>
    internal void Learn(StoreRoutes routes) => Known.Adopt(routes);

    public async ValueTask<StoreLimits?> GetLimitsAsync(CancellationToken cancellationToken = default) =>
        (Routes ?? await LoadRoutesAsync(NextDeadline(), cancellationToken)).Limits;

    /// <summary>
    /// Stops the client. Waiting calls end as if their deadline had passed. Writes already sent may still be applied.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (IsDisposed) return;
        await FinishTransactionsAsync();
        await Queue.DisposeAsync();
    }

    /// <summary>
    /// The same client, with its queue, sessions and routes, for calls that have other times and limits. It ends with
    /// this client, and needs no disposal.
    /// </summary>
    internal KvClient With(KvClientOptions options) => new(this, options);

    /// <inheritdoc cref="SendQueue.EndOf"/>
    internal TimeSpan EndOf(TimeSpan deadline) => Queue.EndOf(deadline, Options);

    internal Task BackOffAsync(int failures) => BackOffAsync(failures, TimeSpan.MaxValue);

    /// <summary>Refreshes the routes once, for a lane that keeps being refused.</summary>
    internal Task LookForRoutesAsync() => Known.ShareLookupAsync(() => GetRoutesAsync(NextDeadline()));

    private async Task BackOffAsync(int failures, TimeSpan deadline)
    {
        // The first wait is already twice FirstBackoff, and the jitter takes off up to half.
        TimeSpan limit = new Backoff(Options.FirstBackoff, Options.MaxBackoff).After(failures + 1);
        double unit;
        lock (_lock) unit = _random.NextUnit();
        TimeSpan wait = limit * (0.5 + unit / 2);
        TimeSpan left = EndOf(deadline) - Now;
        // A delay of less than a millisecond ends at once, so the caller would spin until its deadline.
        if (left > TimeSpan.Zero) await Task.Delay(wait < left ? wait : TimeSpan.FromTicks(Math.Max(left.Ticks, TimeSpan.TicksPerMillisecond)), _time);
    }

    /// <summary>Updates the range map with a descriptor from a group's answer.</summary>
    internal void Learn(GroupDescriptor descriptor) => Known.Learn(descriptor);

    /// <summary>The lowest key that a group is known to have, or to have had.</summary>
    internal byte[]? LeastStart(GroupId group, byte[]? known)
    {
        foreach (GroupDescriptor slice in Routes!.Ranges.Groups)
        {
            if (slice.Group == group && (known is null || slice.Start.AsSpan().SequenceCompareTo(known) < 0))
                known = slice.Start;
        }
        return known;
    }

    internal GroupId OwnerOf(ReadOnlySpan<byte> key) => Routes!.Ranges.Find(key).Group;

    internal async Task RefreshRoutesAsync(TimeSpan deadline)
    {
        await BackOffAsync(1, deadline);
        if (await GetRoutesAsync(deadline) is { } fresh) Known.Adopt(fresh);
    }

    private Task<StoreRoutes?> GetRoutesAsync(TimeSpan deadline) =>
        Attempt.WithinAsync(Connection.GetRoutesAsync().AsTask(), null, EndOf(deadline) - Now, _time);

    private Task<OperationAnswer> Write(
        StoreRoutes routes, TimeSpan deadline, ReadOnlyMemory<byte> key, byte[] operation,
        AnswerStatus? expected, CancellationToken token) =>
        Send(
            routes.Ranges.Find(key.Span).Group, RequestKind.Write, operation, deadline, expected, canMove: true, token);

    /// <summary>Hands an operation to its group's lane. If it throws, nothing was sent.</summary>
    /// <inheritdoc cref="PendingOperation(KvClient, RequestKind, byte[], TimeSpan, AnswerStatus?, bool)"/>
    private Task<OperationAnswer> Send(
        GroupId group, RequestKind kind, byte[] encoded, TimeSpan deadline, AnswerStatus? expected,
        bool canMove, CancellationToken token, bool mayUseReserve = false)
    {
        token.ThrowIfCancellationRequested();
        ObjectDisposedException.ThrowIf(IsDisposed, this);
        if (!Queue.TryAdmit(group, kind, encoded, Options, mayUseReserve))
            return Queue.RefuseAsync(deadline, Options, token);
        var operation = new PendingOperation(this, kind, encoded, deadline, expected, canMove)
        {
            MayUseReserve = mayUseReserve,
        };
        operation.Observe(token);
        Queue.Enqueue(group, operation);
        return operation.Task;
    }

    /// <summary>
    /// The deadline for a call that starts now, covering all its steps. See also <see cref="EndOf"/>.
    /// </summary>
    internal TimeSpan NextDeadline() => Now + Options.BoundedTimeout;

    private async Task<StoreRoutes> LoadRoutesAsync(TimeSpan deadline, CancellationToken token)
    {
        for (int failures = 1; ; failures++)
        {
            token.ThrowIfCancellationRequested();
            if (await GetRoutesAsync(deadline) is { } routes) return Known.Adopt(routes);
            if (Now >= deadline)
                throw new UnavailableException("No node sent the list of groups before the deadline; nothing was "
                    + "sent. Check that a node can be reached, and try again.");
            await BackOffAsync(failures, deadline);
        }
    }

    private static ReadOnlyMemory<byte> Copy(ReadOnlyMemory<byte> bytes) => bytes.ToArray();

    private static ReadOnlyMemory<byte>? Copy(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } given ? new ReadOnlyMemory<byte>(given.ToArray()) : default(ReadOnlyMemory<byte>?);

    /// <summary>Throws unless the answer has the expected status.</summary>
    private static void Require(in OperationAnswer answer, AnswerStatus expected)
    {
        if (answer.Status != expected) throw Refused(answer.Status);
    }

    internal static KeyValueException Refused(AnswerStatus status) => status switch
    {
        AnswerStatus.NotANumber or AnswerStatus.Overflow =>
            CounterText.Refusal(isNumber: status == AnswerStatus.Overflow, CounterException.Create),
        AnswerStatus.BatchTooLarge => new KeyValueArgumentException("BatchTooLarge",
            "The transaction is too large with its ranges, increments and renewed values; nothing was changed. Divide it."),
        _ => new KeyValueArgumentException("BadArgument", $"The group refused the operation ({status}); nothing was changed."),
    };

    private static RequestKind KindOf(Consistency consistency) => consistency switch
    {
        Consistency.Linearizable => RequestKind.LinearizableRead,
        Consistency.Lease => RequestKind.LeaseRead,
        Consistency.Stale => RequestKind.StaleRead,
        _ => throw new KeyValueArgumentException("BadArgument", $"{consistency} is not a valid consistency level."),
    };
}
