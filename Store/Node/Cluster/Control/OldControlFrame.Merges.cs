using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The encoding of merge reports, and of the content that one group sends to the other.</content>
internal static partial class OldControlFrame
{
    private static readonly MergeId LevelTag = new(ulong.MaxValue);

    private static void Write(ByteBuffer buffer, in MergeProgress progress)
    {
        buffer.Varint(progress.Last.Value);
        buffer.Flag(progress.HasTaken);
        buffer.Varint(progress.Frozen.Value);
        buffer.Varint(progress.Incoming.Value);
    }

    private static void Write(ByteBuffer buffer, MergePart part)
    {
        buffer.Byte((byte)Kind.MergePart);
        buffer.Varint(part.Target.Value);
        buffer.Varint(part.Chunk.Merge.Value);
        buffer.Block(part.Chunk.Source.Encode());
        buffer.Varint((ulong)part.Chunk.OffsetBytes);
        buffer.Varint((ulong)part.Chunk.TotalBytes);
        buffer.UInt32(part.Chunk.Checksum);
        buffer.Block(part.Chunk.Data.Span);
    }

    private static void Write(ByteBuffer buffer, MergeChanges changes)
    {
        buffer.Byte((byte)Kind.MergeChanges);
        buffer.Varint(changes.Target.Value);
        buffer.Varint(changes.Merge.Value);
        buffer.Block(changes.Content.Span);
    }

    private static void Write(ByteBuffer buffer, MergeReply reply)
    {
        buffer.Byte((byte)Kind.MergeReply);
        buffer.Varint(reply.Merge.Value);
        buffer.Byte((byte)reply.Status);
        buffer.Varint((ulong)reply.NextOffsetBytes);
        buffer.Text(reply.Text);
    }

    private static bool TryReadProgress(ref ByteReader reader, out MergeProgress progress)
    {
        progress = default;
        if (!TryMerge(ref reader, out MergeId last) || !reader.TryFlag(out bool hasTaken)
            || !TryMerge(ref reader, out MergeId frozen) || !TryMerge(ref reader, out MergeId incoming))
            return false;
        progress = new MergeProgress(last, hasTaken, frozen, incoming);
        return true;
    }

    /// <summary>
    /// Writes the list of merge problems, and appends the node's feature level as a fake entry with an impossible merge
    /// id.
    /// </summary>
    private static void WriteTroubles(ByteBuffer buffer, NodeReport report)
    {
        List<MergeTrouble> all = [.. report.MergeTroubles];
        if (EncodeLoads(report.Groups) is { } loads) all.Add(new MergeTrouble(LoadsTag, loads));
        if (report.Level > 0) all.Add(new MergeTrouble(LevelTag, report.Level.ToString(CultureInfo.InvariantCulture)));
        buffer.Varint((ulong)all.Count);
        foreach (MergeTrouble trouble in all) Write(buffer, trouble);
    }

    private static void Write(ByteBuffer buffer, MergeTrouble trouble)
    {
        buffer.Varint(trouble.Merge.Value);
        buffer.Text(trouble.Reason);
    }

    private static MergeTrouble[]? ReadTroubles(ref ByteReader reader, out int level)
    {
        level = 0;
        if (!reader.TryCount(out int count)) return null;
        var troubles = new MergeTrouble[count];
        for (int i = 0; i < count; i++)
        {
            if (!TryMerge(ref reader, out MergeId merge) || !reader.TryText(out string reason)) return null;
            troubles[i] = new MergeTrouble(merge, reason);
        }
        if (count == 0 || troubles[^1].Merge != LevelTag) return troubles;
        bool read = int.TryParse(troubles[^1].Reason, NumberStyles.None, CultureInfo.InvariantCulture, out level)
            && level > 0 && troubles[^1].Reason[0] != '0';
        return read ? troubles[..^1] : null;
    }

    private static MergedGroup[]? ReadMerged(ref ByteReader reader)
    {
        if (!reader.TryCount(out int count)) return null;
        var merged = new MergedGroup[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryGroup(out GroupId group) || !reader.TryGroup(out GroupId into)) return null;
            merged[i] = new MergedGroup(group, into);
        }
        return merged;
    }

    private static MergePart? ReadMergePart(ref ByteReader reader)
    {
        if (!reader.TryGroup(out GroupId target) || !TryMerge(ref reader, out MergeId merge)
            || !reader.TryDescriptor(out GroupDescriptor? source) || !reader.TryPositive(out long offset)
            || !reader.TryPositive(out long total) || !reader.TryUInt32(out uint checksum)
            || !reader.TryBlock(out ReadOnlySpan<byte> data))
            return null;
        return new MergePart(target, new MergeChunk(merge, source, offset, total, checksum, data.ToArray()));
    }

    private static MergeChanges? ReadMergeChanges(ref ByteReader reader) =>
        reader.TryGroup(out GroupId target) && TryMerge(ref reader, out MergeId merge)
        && reader.TryBlock(out ReadOnlySpan<byte> content)
            ? new MergeChanges(target, merge, content.ToArray())
            : null;

    private static MergeReply? ReadMergeReply(ref ByteReader reader)
    {
        if (!TryMerge(ref reader, out MergeId merge) || !reader.TryByte(out byte status)
            || status > (byte)MergeReplyStatus.Elsewhere || !reader.TryPositive(out long next)
            || !reader.TryText(out string text))
            return null;
        return new MergeReply(merge, (MergeReplyStatus)status, next, text);
    }

    private static bool TryMerge(ref ByteReader reader, out MergeId merge)
    {
        bool read = reader.TryVarint(out ulong value);
        merge = new MergeId(value);
        return read;
    }
}
