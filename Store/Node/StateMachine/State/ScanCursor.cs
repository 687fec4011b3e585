using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>Moves a cursor through the range of a scan, in the scan's direction.</summary>
internal static class ScanCursor
{
    /// <summary>Goes to the first key of the scan; false if there is none.</summary>
    public static bool Seek(this IRowCursor cursor, in ReadBatchReader scan)
    {
        bool found = scan.IsReverse ? cursor.SeekBefore(scan.End) : cursor.SeekAtOrAfter(scan.Start);
        return found && IsWithin(in scan, cursor.Key.Span);
    }

    /// <summary>Goes to the next key of the scan; false if there is none.</summary>
    public static bool Move(this IRowCursor cursor, in ReadBatchReader scan) =>
        (scan.IsReverse ? cursor.MovePrevious() : cursor.MoveNext()) && IsWithin(in scan, cursor.Key.Span);

    /// <summary>Whether the scan has come to a key or passed it. False if the key is null.</summary>
    public static bool HasReached(this IRowCursor cursor, in ReadBatchReader scan, byte[]? key) =>
        key is not null && cursor.Key.Span.SequenceCompareTo(key) is var order
        && (scan.IsReverse ? order <= 0 : order >= 0);

    private static bool IsWithin(in ReadBatchReader scan, ReadOnlySpan<byte> key) => scan.IsReverse
        ? key.SequenceCompareTo(scan.Start) >= 0
        : scan.End.IsEmpty || key.SequenceCompareTo(scan.End) < 0;
}
