using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <content>The steps of a merge.</content>
internal static partial class Operation
{
    internal static bool IsMergeStep(OperationKind? kind) => kind is >= OperationKind.Freeze and <= OperationKind.Thaw;

    /// <summary>Freezes the group as the source of a merge, so that it stops serving reads and writes.</summary>
    /// <param name="rangeVersion">
    /// The range version that the group must have when this is applied; otherwise nothing changes.
    /// </param>
    public static byte[] Freeze(MergeId merge, GroupId target, ulong rangeVersion)
    {
        ByteBuffer buffer = Start(OperationKind.Freeze, merge);
        buffer.Varint(target.Value);
        buffer.Varint(rangeVersion);
        return buffer.ToArray();
    }

    /// <summary>Gives the target the next chunk of the source's content.</summary>
    public static byte[] Absorb(MergeChunk chunk)
    {
        ArgumentNullException.ThrowIfNull(chunk);
        ByteBuffer buffer = Start(OperationKind.Absorb, chunk.Merge);
        buffer.Varint(chunk.Source.Group.Value);
        buffer.Block(chunk.Source.Start);
        buffer.Block(chunk.Source.End);
        buffer.Varint(chunk.Source.RangeVersion);
        buffer.Varint((ulong)chunk.OffsetBytes);
        buffer.Varint((ulong)chunk.TotalBytes);
        buffer.UInt32(chunk.Checksum);
        buffer.Block(chunk.Data.Span);
        return buffer.ToArray();
    }

    /// <summary>Makes the target the owner of the content that it has absorbed.</summary>
    public static byte[] TakeOver(MergeId merge) => Start(OperationKind.TakeOver, merge).ToArray();

    /// <summary>Makes the target abandon a merge, unless it has already taken over the source's keys.</summary>
    public static byte[] Abandon(MergeId merge) => Start(OperationKind.Abandon, merge).ToArray();

    /// <summary>Lets the source serve again after the target abandoned the merge.</summary>
    public static byte[] Thaw(MergeId merge) => Start(OperationKind.Thaw, merge).ToArray();

    private static ByteBuffer Start(OperationKind kind, MergeId merge)
    {
        ByteBuffer buffer = Start(kind);
        buffer.Varint(merge.Value);
        return buffer;
    }
}
