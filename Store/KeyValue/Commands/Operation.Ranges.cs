namespace Orleans.Raft.KeyValue;

/// <content>The write that removes a range.</content>
internal static partial class Operation
{
    /// <summary>The most rows that a range delete may remove one by one, about a millisecond of work.</summary>
    internal const int MostListedRows = 1000;

    /// <summary>
    /// Removes a range. The answer is <see cref="AnswerStatus.Counted"/>, or <see cref="AnswerStatus.Mismatch"/> with
    /// the first locked key, cut to the length of a value.
    /// </summary>
    /// <param name="range">Its start is below its end.</param>
    /// <param name="mostListed">Watchers are told each key only if the range has at most so many rows.</param>
    internal static byte[] DeleteRange(ColumnFamily family, KeyRange range, int mostListed = MostListedRows)
    {
        ByteBuffer buffer = Start(OperationKind.DeleteRange);
        buffer.Byte((byte)family);
        buffer.Block(range.Start.Span);
        buffer.Block(range.End.Span);
        buffer.Varint((ulong)mostListed);
        return buffer.ToArray();
    }
}
