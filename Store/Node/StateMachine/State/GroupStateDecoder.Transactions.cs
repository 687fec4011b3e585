using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The prepared parts and commit records of a snapshot.</content>
internal sealed partial class GroupStateDecoder
{
    private TransactionId _lastTransaction;

    private bool TryReadAbortCounter(ReadOnlySpan<byte> bytes, out int count)
    {
        count = SnapshotFormat.TransactionsBytes;
        var reader = new ByteReader(bytes);
        if (!reader.TryUInt64(out ulong abortCounter) || !reader.TryUInt32(out uint transactions)) return false;
        if (abortCounter > long.MaxValue) throw Malformed("the abort counter of its transactions is out of bounds");
        _state!.State.Transactions.RaiseAbortCounter((long)abortCounter);
        _itemsLeft = transactions;
        _part = _itemsLeft > 0 ? Part.Transaction : Part.End;
        return true;
    }

    private bool TryReadTransaction(ReadOnlySpan<byte> bytes, out int count)
    {
        count = 0;
        var reader = new ByteReader(bytes);
        if (!reader.TryUInt32(out uint length)) return false;
        if (length > (long)_limits.MaxBatchBytes + _limits.MaxKeyBytes + (2 * TransactionStep.OverheadBytes))
            throw Malformed($"a transaction has an invalid length of {length} bytes");
        if (!reader.TryBytes(length, out ReadOnlySpan<byte> content)) return false;
        GroupState state = _state!.State;
        OpenTransaction open =
            OpenTransaction.Read(content, _limits) ?? throw Malformed("a transaction is invalid");
        if (!ReferenceEquals(open, open.Within(state.Descriptor, _limits)))
            throw Malformed($"transaction {open.Id} has a key outside of its range");
        if (open is PreparedPart part && part.Version > _state.LastVersion)
            throw Malformed($"transaction {open.Id} has an impossible version");
        if (open.Id.CompareTo(_lastTransaction) < 0 || state.Transactions.HasCommitted(open.Id))
            throw Malformed("its transactions are not in order");
        _lastTransaction = open.Id;
        state.Transactions.Add(open);
        if (--_itemsLeft == 0) _part = Part.End;
        count = SnapshotFormat.PartBytes + (int)length;
        return true;
    }
}
