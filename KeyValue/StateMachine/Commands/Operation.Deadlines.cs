namespace Orleans.Raft.KeyValue;

/// <content>Which operations need the group's present time.</content>
public static partial class Operation
{
    /// <summary>Whether an operation may give a row a deadline, which counts from the group's time.</summary>
    /// <param name="operation">Well formed.</param>
    internal static bool MaySetDeadline(ReadOnlySpan<byte> operation, StoreLimits limits)
    {
        if (!HasContent(KindOf(operation))) return IsLoad(KindOf(operation));
        ParsedOperation transaction = ParsedOperation.Parse(operation, limits, out _);
        ParsedOperation write = default;
        var writes = new ByteReader(transaction.Writes);
        for (long i = 0; i < transaction.Number; i++)
        {
            ParsedOperation.TryReadTransactionWrite(ref writes, limits, ref write);
            if (write.Number > 0) return true;
        }
        return false;
    }
}
