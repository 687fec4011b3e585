using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>Says which rows the next entries and reads will need, if the rows are on disk.</content>
internal sealed partial class GroupState
{
    /// <summary>Fetches the rows for the first of the entries that are applied next.</summary>
    /// <param name="count">How many of the entries this covers; 0 if another fetch must follow.</param>
    /// <returns>Null if those entries can be applied at once.</returns>
    internal Task? FetchFor(ReadOnlySpan<LogEntry> entries, out int count)
    {
        count = entries.Length;
        if (Rows.OnDisk?.BeginFetch() is not { } fetch) return null;
        for (int i = 0; i < count; i++)
        {
            if (entries[i].Kind != EntryKind.Command) continue;
            var commands = new CommandBatchReader(entries[i].Payload.Span);
            int ranges = 0;
            while (commands.MoveNext())
            {
                // What these need depends on the state just before them, so they are fetched when they come first.
                OperationKind? kind = Operation.KindOf(commands.Operation);
                if (kind is OperationKind.Split or OperationKind.Expire or OperationKind.DeleteRange)
                    count = Math.Max(i, 1);
                if (i >= count) break;
                if (kind == OperationKind.Expire && FetchDue(commands.Operation) is { } due)
                {
                    count = 0;
                    return due;
                }
                if (kind != OperationKind.DeleteRange) AddRowsOf(commands.Operation, fetch);
                else if (++ranges == 1) FetchRange(in commands, fetch);
            }
        }
        return fetch.Start();
    }

    /// <summary>Fetches the rows for a well-formed batch of reads; null if it can be served at once.</summary>
    internal Task? FetchFor(ReadOnlySpan<byte> readBatch)
    {
        if (Rows.OnDisk?.BeginFetch() is not { } fetch) return null;
        var reads = new ReadBatchReader(readBatch);
        while (reads.MoveNext())
        {
            if (IsAnsweredByTotals(in reads) && Transactions.Locks.Count == 0 && !MayBeOverdue(reads.Family)) continue;
            if (reads.IsScan)
                fetch.AddScan(reads.Family, reads.Start, reads.End, reads.IsReverse,
                    reads.Limit == 0 ? int.MaxValue : reads.Limit, PageBytesOf(in reads));
            else
                fetch.AddKey(reads.Family, reads.Key, needsValue: true);
        }
        return fetch.Start();
    }

    /// <summary>Fetches the bases of the patches in a well-formed batch of writes; null if they are in memory.</summary>
    internal Task? FetchBases(ReadOnlySpan<byte> batch)
    {
        if (Rows.OnDisk?.BeginFetch() is not { } fetch) return null;
        for (var commands = new CommandBatchReader(batch); commands.MoveNext();)
        {
            ParsedOperation operation = ParsedOperation.Parse(commands.Operation, Limits, out _);
            if (!operation.HasPatch) continue;
            ReadOnlySpan<byte> last = [];
            foreach (ParsedWrite write in operation.Writes)
            {
                ReadOnlySpan<byte> key = write.IsPatch ? RowPatch.Of(write.Key, write.Value).BaseKey : last;
                // A state and its history have the same base.
                if (!key.SequenceEqual(last)) fetch.AddKey(ColumnFamily.Default, key, needsValue: true);
                last = key;
            }
        }
        return fetch.Start();
    }

    /// <summary>Finds out which rows an Expire operation removes; null if that is known.</summary>
    private Task? FetchDue(ReadOnlySpan<byte> bytes)
    {
        ParsedOperation expire = ParsedOperation.Parse(bytes, Limits, out AnswerStatus status);
        for (int i = 0; i < IRows.Families && status == AnswerStatus.Ok; i++)
        {
            int most = WithLocked(expire.MaxRows);
            if (!Rows.OnDisk!.KnowsDue((ColumnFamily)i, expire.Milliseconds, most))
                return Rows.OnDisk.PrepareDueAsync((ColumnFamily)i, expire.Milliseconds, most);
        }
        return null;
    }

    private void AddRowsOf(ReadOnlySpan<byte> bytes, IRowFetch fetch)
    {
        ParsedOperation operation = ParsedOperation.Parse(bytes, Limits, out AnswerStatus status);
        if (status != AnswerStatus.Ok) return;
        switch (operation.Kind)
        {
            case <= OperationKind.CompareAndSet:
                bool readsValue = operation.Kind is OperationKind.Append or OperationKind.CompareAndSet;
                fetch.AddKey(operation.Family, operation.Key, readsValue);
                break;
            case OperationKind.Batch or OperationKind.Transaction or OperationKind.Prepare or OperationKind.Decide:
                foreach (ParsedCondition condition in operation.Conditions) AddRowsOf(in condition, fetch);
                foreach (ParsedWrite write in operation.Writes) AddRowsOf(in write, fetch);
                break;
            case OperationKind.Finish:
                foreach (PreparedPart part in Transactions.PartsOf(TransactionStep.Of(bytes).Id))
                {
                    foreach (WriteOperation write in part.Content.Writes)
                        fetch.AddKey(write.Family, write.Key.Span, needsValue: false);
                }
                break;
            case OperationKind.Load or OperationKind.LoadUnlessEnded:
                for (var rows = new ByteReader(operation.EncodedWrites); EncodedRow.TryRead(ref rows, out EncodedRow row);)
                    fetch.AddKey(row.Family, row.Key, needsValue: false);
                // A load looks for the group's last key.
                for (int i = 0; i < IRows.Families; i++)
                    fetch.AddScan((ColumnFamily)i, [], [], isReverse: true, mostRows: 1, mostBytes: 1);
                break;
            case OperationKind.Expire:
                for (int i = 0; i < IRows.Families; i++)
                {
                    List<byte[]> due = FindRemovable((ColumnFamily)i, operation.Milliseconds, operation.MaxRows);
                    foreach (byte[] key in due) fetch.AddKey((ColumnFamily)i, key, needsValue: false);
                }
                break;
            case OperationKind.Split when ParsedSplit.Of(bytes, Limits).Key is var splitKey && CanSplitAt(splitKey):
                fetch.AddCut(splitKey);
                break;
        }
    }

    private void AddRowsOf(in ParsedCondition condition, IRowFetch fetch)
    {
        if (!condition.IsRange)
        {
            fetch.AddKey(condition.Family, condition.Key, needsValue: condition.Mark == Operation.HasValue);
            return;
        }
        // One row more than the client read shows that the range has changed.
        int rows = (int)condition.RowCount + 1;
        fetch.AddScan(condition.Family, condition.Key, condition.End, isReverse: false, rows, Limits.MaxBatchBytes);
    }

    private static void AddRowsOf(in ParsedWrite write, IRowFetch fetch)
    {
        if (write.IsPatch)
        {
            ReadOnlySpan<byte> baseKey = RowPatch.Of(write.Key, write.Value).BaseKey;
            fetch.AddKey(ColumnFamily.Default, baseKey, needsValue: true);
            if (write.Family == ColumnFamily.Default && baseKey.SequenceEqual(write.Key)) return;
        }
        fetch.AddKey(write.Family, write.Key, ReadsOldValue(in write));
    }
}
