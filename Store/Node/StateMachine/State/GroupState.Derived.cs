using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// Turns a transaction with increments, renewals or kept deadlines into one with plain puts, and applies that. So
/// prepared parts, watches and snapshots never hold a derived write.
/// </content>
internal sealed partial class GroupState
{
    private Outcome WriteDerived(in ParsedOperation transaction, ReadOnlySpan<byte> bytes, long answerRoomBytes)
    {
        long checkedBytes = Transactions.CheckedBytes;
        long resultBytes = ((long)transaction.DerivedCount + transaction.BoundedCount) * WriteResults.ResultBytes;
        if (FindRefusal(in transaction) is { } refusal) return refusal;
        // A renewal of a few bytes copies a whole value, so the entry's size does not bound this work.
        if (checkedBytes >= MaxCheckedBytes) return AnswerStatus.Busy;
        // A step is checked again, and must not be postponed for the work of this check.
        bool isStep = transaction.Kind != OperationKind.Transaction;
        if (isStep) Transactions.CheckedBytes = checkedBytes;
        // The session must be able to keep the results, and only now can the transaction still be refused.
        if (resultBytes > Limits.MaxValueBytes) return AnswerStatus.BatchTooLarge;
        if (resultBytes > answerRoomBytes) return AnswerStatus.Busy;
        ByteBuffer plain = Interlocked.Exchange(ref s_spareBuffer, null) ?? new ByteBuffer();
        byte[] results = new byte[resultBytes];
        Span<byte> unused = results;
        if (isStep) plain.Bytes(bytes[..^transaction.EncodedWrites.Length]);
        Outcome? failure = AddPlainWrites(in transaction, plain, ref unused);
        _written.Built += plain.Length;
        Outcome outcome = failure
            ?? (isStep ? Write(plain.Written) : Commit(new(plain.Written, Limits), transaction.WriteCount));
        Transactions.CheckedBytes += plain.Length;
        plain.Clear();
        Volatile.Write(ref s_spareBuffer, plain);
        return outcome.Status != AnswerStatus.Committed || unused.Length == results.Length
            ? outcome
            : outcome with { Value = unused.IsEmpty ? results : results[..^unused.Length] };
    }

    /// <returns>Why the transaction cannot be applied; null if it can.</returns>
    private Outcome? AddPlainWrites(in ParsedOperation transaction, ByteBuffer plain, scoped ref Span<byte> results)
    {
        // A write builds on the transaction's last write of its key, which begins at this offset of the buffer.
        Dictionary<(ColumnFamily, ReadOnlyMemory<byte>), int>? offsets = transaction.WriteCount > 1 ? new(RowKeyComparer.Instance) : null;
        int index = 0;
        foreach (ParsedWrite write in transaction.Writes)
        {
            int offset = plain.Length;
            (ColumnFamily, ReadOnlyMemory<byte>) key = offsets is null ? default : (write.Family, write.Key.ToArray());
            if (write.Derivation == Derivation.None) plain.Bytes(write.Encoded);
            else
            {
                ParsedWrite old = offsets?.TryGetValue(key, out int last) == true
                    ? WriteAt(plain.Written[last..])
                    : AsWrite(write.Family, write.Key, ReadsOldValue(in write));
                if (write.HasBounds && PassesBounds(in write, in old, out long found))
                    return OutOfBounds(in transaction, index, in write, found, old.TimeToLiveMilliseconds);
                if (AddPlainWrite(in write, in old, plain, out long? counter) is not AnswerStatus.Ok and var status) return status;
                if (counter is not null || (write.Derivation == Derivation.Renew && !old.HasValue)) WriteResults.Add(ref results, index, counter);
                if (write.HasBounds)
                    WriteResults.Add(ref results, index, (old.HasValue ? old : write).TimeToLiveMilliseconds);
            }
            if (plain.Length > Limits.MaxBatchBytes + Limits.MaxKeyBytes + TransactionStep.OverheadBytes) return AnswerStatus.BatchTooLarge;
            offsets?[key] = offset;
            index++;
        }
        return null;
    }

    /// <summary>False if the value is no number, or overflows on a side without a bound. Those are errors.</summary>
    /// <param name="found">The counter's value before the increment.</param>
    private bool PassesBounds(in ParsedWrite increment, in ParsedWrite old, out long found)
    {
        if (!CounterText.TryParse(old.HasValue ? old.Value : CounterText.Missing, out found)) return false;
        Int128 sum = Faults.Has(FaultPoint.BoundsCheckedBeforeAdding) ? found : (Int128)found + increment.Amount;
        return (sum < increment.Min && increment.Min != long.MinValue)
            || (sum > increment.Max && increment.Max != long.MaxValue);
    }

    /// <summary>The bounds of a write count as a condition that follows all of the transaction's conditions.</summary>
    private Outcome OutOfBounds(
        in ParsedOperation transaction, int index, in ParsedWrite increment, long found, long millisecondsLeft)
    {
        long place = index;
        for (ParsedItems<ParsedCondition> conditions = transaction.Conditions; conditions.MoveNext();) place++;
        byte[] counter = new byte[WriteResults.BoundedBytes];
        Span<byte> results = counter;
        WriteResults.Add(ref results, index, found);
        WriteResults.Add(ref results, index, millisecondsLeft);
        ulong version = Rows.FindSummary(increment.Family, increment.Key) is { } row ? VersionOf(row.Header) : 0;
        return new Outcome(AnswerStatus.Conflict, counter, new FoundVersion((long)version, place));
    }

    private AnswerStatus AddPlainWrite(in ParsedWrite write, in ParsedWrite old, ByteBuffer plain, out long? counter)
    {
        counter = null;
        scoped ReadOnlySpan<byte> value = write.Derivation == Derivation.Renew ? old.Value : write.Value;
        if (write.Derivation == Derivation.Increment)
        {
            if (!CounterText.TryAdd(old.HasValue ? old.Value : CounterText.Missing, write.Amount, out long sum))
                return CounterText.IsNumber(old.Value) ? AnswerStatus.Overflow : AnswerStatus.NotANumber;
            counter = sum;
            value = CounterText.Format(sum, stackalloc byte[CounterText.MaxBytes]);
        }
        long timeToLive = write.Derivation == Derivation.Renew || !old.HasValue ? write.TimeToLiveMilliseconds
            : Faults.Has(FaultPoint.DeadlineNotKept) ? 0 : old.TimeToLiveMilliseconds;
        // The delete of a missing key changes nothing, but a prepare still locks the key.
        bool staysMissing = write.Derivation == Derivation.Renew && !old.HasValue;
        plain.Byte(staysMissing ? (byte)OperationKind.Delete : timeToLive == 0 ? (byte)OperationKind.Put : Operation.PutForTime);
        plain.Byte((byte)write.Family);
        plain.Block(write.Key);
        if (!staysMissing) plain.Block(value);
        if (!staysMissing && timeToLive != 0) plain.Varint((ulong)timeToLive);
        return value.Length > Limits.MaxValueBytes ? AnswerStatus.ValueTooLarge : AnswerStatus.Ok;
    }

    private ParsedWrite WriteAt(ReadOnlySpan<byte> bytes)
    {
        var writes = new ParsedItems<ParsedWrite>(bytes, Limits);
        writes.MoveNext();
        return writes.Current;
    }

    private static bool ReadsOldValue(in ParsedWrite write) =>
        write.Derivation is Derivation.Increment or Derivation.Renew;

    /// <summary>The write that would give a key its present value and deadline. The row must not be due.</summary>
    /// <param name="needsValue">If false, the result's value is empty.</param>
    private ParsedWrite AsWrite(ColumnFamily family, ReadOnlySpan<byte> key, bool needsValue)
    {
        if (Rows.FindSummary(family, key) is not { } row) return new() { Kind = OperationKind.Delete };
        ReadOnlySpan<byte> value = [];
        if (needsValue) Rows.TryGet(family, key, out value, out _);
        long deadline = row.Header.DeadlineMilliseconds;
        long timeToLive = deadline == 0 ? 0 : Math.Min(deadline - GroupTimeMilliseconds, FoundVersion.MaxMilliseconds);
        return new() { Kind = OperationKind.Put, Value = value, TimeToLiveMilliseconds = timeToLive };
    }
}
