namespace Orleans.Raft.KeyValue;

/// <content>One attempt of <see cref="IKeyValueStore.TransactAsync"/>.</content>
public sealed partial class StoreTransaction
{
    private bool _isOfCallback;

    /// <summary>The commits with writes that a callback has begun itself; null if there are none.</summary>
    private List<Task<TransactionResult>>? _commits;

    /// <summary>The indexes of the conditions that a callback has added itself, apart from stamps.</summary>
    private List<int>? _demanded;

    /// <summary>The stamps that were already out of date when they were required, one after the other.</summary>
    private string? _oldStamps;

    private IEnumerable<ReadOnlyMemory<byte>> WrittenKeys => _writes.Select(static write => write.Key);

    /// <summary>Runs work on a new transaction, and commits it unless the work has done so.</summary>
    /// <param name="call">Learns if the work must run again. The result then means nothing.</param>
    /// <exception cref="ConflictException">A condition that the work has added itself does not hold.</exception>
    internal static async Task<T> TryWorkAsync<T>(
        IKeyValueStore store, Func<StoreTransaction, Task<T>> work, TransactionCall call, CancellationToken token)
    {
        var transaction = new StoreTransaction(store) { _isOfCallback = true };
        T result;
        try
        {
            result = await work(transaction);
        }
        catch (Exception failure) when (failure is not (OutcomeUnknownException or OperationCanceledException))
        {
            bool isCommitted = await transaction.IsCommittedAsync();
            // The store's other exceptions promise that nothing was written.
            if (isCommitted && failure is KeyValueException)
                throw new OutcomeUnknownException($"The callback has committed its transaction, and then failed: {failure.Message}", failure);
            if (isCommitted || await transaction.FindMixedReadAsync(failure, token) is not { } outdated
                || !transaction.RunsAgainAfter(outdated, call)) throw;
            return default!;
        }
        bool isEmpty = transaction._conditions.Count + transaction._writes.Count == 0;
        if (isEmpty || await transaction.IsCommittedAsync() || transaction.Yields(call)) return result;
        transaction._isOfCallback = false;
        return (await transaction.CommitAsync(token)).Conflict is { } conflict
            && !transaction.RunsAgainAfter(conflict, call)
            ? throw new ConflictException(
                TransactionRules.DescribeFailedDemand(conflict.Key.Span, conflict.Counter?.Value))
            : result;
    }

    /// <summary>Remembers a commit that a callback has begun, so that its writes are not applied again.</summary>
    internal Task<TransactionResult> Track(Task<TransactionResult> commit)
    {
        if (_isOfCallback && _writes.Count > 0)
            lock (_lock) (_commits ??= []).Add(commit);
        return commit;
    }

    /// <summary>The callback's own commit, if that has succeeded.</summary>
    internal Task<TransactionResult>? FindAppliedCommit()
    {
        if (_commits is null) return null;
        lock (_lock) return _commits.Find(static commit => commit is { IsCompletedSuccessfully: true, Result.Committed: true });
    }

    private void RequireUncommitted()
    {
        if (_commits?.Exists(static commit => !commit.IsCompleted) == true || FindAppliedCommit() is not null)
        {
            throw new InvalidOperationException("The callback has committed this transaction already, so it cannot add "
                + "this write. Remove the call of CommitAsync: TransactAsync commits when the callback ends.");
        }
    }

    /// <exception cref="OutcomeUnknownException">The callback's own commit may have been applied.</exception>
    private async Task<bool> IsCommittedAsync()
    {
        if (_commits is null) return false;
        Task<TransactionResult>[] commits;
        lock (_lock) commits = [.. _commits];
        await ((Task)Task.WhenAll(commits)).ConfigureAwait(
            ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        if (FindAppliedCommit() is not null) return true;
        // A commit that was certainly not applied is repeated, and reports its failure then.
        foreach (Task<TransactionResult> commit in commits)
            if (commit.Exception?.InnerException is not KeyValueException or OutcomeUnknownException) await commit;
        return false;
    }

    /// <summary>Finds a read that is out of date, and so can explain a callback's exception.</summary>
    private async Task<TransactionConflict?> FindMixedReadAsync(Exception failure, CancellationToken token)
    {
        var reads = new StoreTransaction(store) { _ranges = _ranges };
        lock (_lock) reads._conditions.AddRange(_conditions);
        string? code = (failure as KeyValueException)?.Code;
        return TransactionRules.MayComeFromMixedReads(failure, code, reads._conditions.Count, _ranges is not null)
            ? (await reads.CommitAsync(token)).Conflict
            : null;
    }

    private void NoteOldStamp(string stamp)
    {
        lock (_lock) _oldStamps += stamp;
    }

    private bool Yields(TransactionCall call)
    {
        lock (_lock) return call.Yields(Enumerable.Range(0, _conditions.Count).Select(PremiseAt), WrittenKeys);
    }

    private bool RunsAgainAfter(TransactionConflict conflict, TransactionCall call)
    {
        lock (_lock)
        {
            if (conflict.Counter is null) return call.RunsAgainAfter(PremiseAt(conflict.Condition), WrittenKeys);
            WriteOperation increment = _writes[conflict.Condition - _conditions.Count];
            return call.RunsAgainAfter(
                new Premise(increment.Key) { Demand = $"{increment.Amount} {increment.Bounds}" }, WrittenKeys);
        }
    }

    private Premise PremiseAt(int index)
    {
        TransactionCondition condition = _conditions[index];
        if (condition.Range is { } range)
            return new Premise(condition.Key, range.End) { Demand = range.Rows is null ? _oldStamps : null };
        return new Premise(condition.Key)
        {
            Demand = _demanded?.BinarySearch(index) >= 0
                ? $"{condition.Family} {condition.Version} {Convert.ToBase64String(condition.Value.Span)}"
                : null,
        };
    }
}
