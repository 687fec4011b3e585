using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// Turns a transaction with patches into the one with whole values, and applies that. So rows, prepared parts, watches
/// and snapshots never hold a patch.
/// </content>
internal sealed partial class GroupState
{
    // One for the process, because it can take megabytes, and a silo's turns run one at a time on any thread.
    private static ByteBuffer? s_spareBuffer;

    /// <summary>The bytes that were built from patches since the last call.</summary>
    internal long TakeBuiltBytes()
    {
        (long built, _written.Built) = (_written.Built, 0);
        return built;
    }

    /// <summary>Finds a patch's base; false if this group does not have the row at that version.</summary>
    /// <param name="value">Valid until this thread uses any rows again.</param>
    internal bool TryFindBase(RowPatch patch, out ReadOnlySpan<byte> value) =>
        Rows.TryGet(ColumnFamily.Default, patch.BaseKey, out value, out RowHeader header) && VersionOf(header) == patch.BaseVersion;

    /// <exception cref="DivergedRowException">This replica's base differs from the leader's.</exception>
    private Outcome WritePatched(in ParsedOperation transaction, ReadOnlySpan<byte> bytes)
    {
        // Whole values would not help against these refusals.
        if (FindRefusal(in transaction) is { } refusal) return refusal;
        ByteBuffer whole = Interlocked.Exchange(ref s_spareBuffer, null) ?? new ByteBuffer();
        AnswerStatus status = MakeWhole(in transaction, bytes, whole);
        _written.Built += whole.Length;
        Outcome outcome = status == AnswerStatus.Ok ? Write(whole.Written) : status;
        whole.Clear();
        Volatile.Write(ref s_spareBuffer, whole);
        return outcome;
    }

    private AnswerStatus MakeWhole(in ParsedOperation transaction, ReadOnlySpan<byte> bytes, ByteBuffer whole)
    {
        whole.Bytes(bytes[..^transaction.EncodedWrites.Length]);
        foreach (ParsedWrite write in transaction.Writes)
        {
            if (!write.IsPatch) whole.Bytes(write.Encoded);
            else if (AddWholePut(in write, whole) is not AnswerStatus.Ok and var status) return status;
            if (whole.Length > Limits.MaxBatchBytes) return AnswerStatus.Mismatch;
        }
        return AnswerStatus.Ok;
    }

    private AnswerStatus AddWholePut(in ParsedWrite put, ByteBuffer whole)
    {
        var patch = RowPatch.Of(put.Key, put.Value);
        if (patch.Verdict == PatchVerdict.Deferred) return AnswerStatus.Busy;
        if (patch.Verdict == PatchVerdict.Refused || !TryFindBase(patch, out ReadOnlySpan<byte> old)) return AnswerStatus.Mismatch;
        if (!patch.Fits(old) && !Faults.Has(FaultPoint.PatchTrustsVersion))
        {
            // The other replicas apply this write, so refusing it here would lose it.
            return Faults.Has(FaultPoint.ReplicaJudgesPatch) ? AnswerStatus.Mismatch : throw new DivergedRowException(patch.BaseKey.ToArray());
        }
        whole.Byte(put.TimeToLiveMilliseconds == 0 ? (byte)OperationKind.Put : Operation.PutForTime);
        whole.Byte((byte)put.Family);
        whole.Block(put.Key);
        whole.Varint((ulong)patch.Length);
        patch.Build(old, whole);
        if (put.TimeToLiveMilliseconds != 0) whole.Varint((ulong)put.TimeToLiveMilliseconds);
        return AnswerStatus.Ok;
    }
}

/// <summary>A row of this replica is damaged, so it cannot apply a patch that the leader has checked.</summary>
internal sealed class DivergedRowException(byte[] key) : Exception($"its row {Text.Quote(key)} is damaged. "
    + "A group with a majority replaces this replica. If the other replicas are lost, run 'recover all'")
{
    public byte[] Key => key;
}
