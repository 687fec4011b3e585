using System.Globalization;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>The reports of merges, and the content that one group sends to the other.</content>
internal static partial class OldControlFrame
{
    /// <summary>A report's level travels as its last problem, with this impossible merge id.</summary>
    public static readonly MergeId LevelTag = new(ulong.MaxValue);

    /// <summary>The loads of its groups travel in the same way. They are skipped, because seeds do not split.</summary>
    public static readonly MergeId LoadsTag = new(ulong.MaxValue - 1);

    private static bool TryReadProgress(ref ByteReader reader, out MergeProgress progress)
    {
        progress = default;
        if (!TryMerge(ref reader, out MergeId last) || !reader.TryFlag(out bool hasTaken)
            || !TryMerge(ref reader, out MergeId frozen) || !TryMerge(ref reader, out MergeId incoming))
            return false;
        progress = new MergeProgress(last, hasTaken, frozen, incoming);
        return true;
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
        if (troubles is [.., var last] && last.Merge == LevelTag)
        {
            if (!int.TryParse(last.Reason, NumberStyles.None, CultureInfo.InvariantCulture, out level)) return null;
        }
        return Array.FindAll(troubles, trouble => trouble.Merge != LevelTag && trouble.Merge != LoadsTag);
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
