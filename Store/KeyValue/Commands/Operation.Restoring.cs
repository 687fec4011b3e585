namespace Orleans.Raft.KeyValue;

/// <content>The writes of a restore.</content>
internal static partial class Operation
{
    /// <summary>The highest version to which a restore may raise a group. It leaves room for later writes.</summary>
    internal const long MaxBaseVersion = long.MaxValue / 2;

    /// <summary>More versions than the loads of one restore take in one group.</summary>
    internal const long RestoreVersions = 1 << 24;

    internal static bool IsLoad(OperationKind? kind) => kind is OperationKind.Load or OperationKind.LoadUnlessEnded;

    /// <inheritdoc cref="OperationKind.RaiseVersions"/>
    /// <param name="range">The group must own all of it.</param>
    internal static byte[] RaiseVersions(long baseVersion, KeyRange range)
    {
        ByteBuffer buffer = Start(OperationKind.RaiseVersions);
        buffer.Varint((ulong)baseVersion);
        buffer.Block(range.Start.Span);
        buffer.Block(range.End.Span);
        return buffer.ToArray();
    }

    /// <inheritdoc cref="OperationKind.Load"/>
    /// <param name="baseVersion">
    /// The base version of the restore. An existing row with a higher version was written after the restore began, and
    /// is not overwritten.
    /// </param>
    /// <param name="scratch">A buffer to work in.</param>
    internal static byte[] Load(
        long baseVersion, ReadOnlySpan<BackupRow> rows, ByteBuffer scratch, OperationKind kind = OperationKind.Load)
    {
        scratch.Clear();
        scratch.Byte((byte)kind);
        scratch.Varint((ulong)baseVersion);
        foreach (ref readonly BackupRow row in rows) row.Write(scratch);
        return scratch.ToArray();
    }
}
