using System.Buffers.Text;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>
/// The loads of a report's groups. Like the level, they travel as the problem of an impossible merge.
/// Its text is Base64 of, for each group: writes, reads, two flags, the verdict, and maybe a key.
/// The upper half of the verdict's byte is the spanning tenths.
/// </content>
internal static partial class OldControlFrame
{
    private static readonly MergeId LoadsTag = new(ulong.MaxValue - 1);

    /// <returns>Null unless there are groups, and all have a load.</returns>
    private static string? EncodeLoads(IReadOnlyList<GroupReport> groups)
    {
        var buffer = new ByteBuffer();
        foreach (GroupReport group in groups)
        {
            if (group.Load is not { } load) return null;
            buffer.Varint((uint)load.Writes);
            buffer.Varint((uint)load.Reads);
            buffer.Flag(load.IsUnknown);
            buffer.Flag(load.NeedsCore);
            buffer.Byte((byte)((load.Advice.SpanningTenths << 4) | (int)load.Advice.Verdict));
            WriteOptional(buffer, load.Advice.Key);
        }
        return groups.Count == 0 ? null : Convert.ToBase64String(buffer.Written);
    }

    /// <summary>Moves the loads, if there are any, from the problems to the groups.</summary>
    private static bool TryTakeLoads(ref MergeTrouble[] troubles, List<GroupReport> groups)
    {
        if (troubles is not [.., var last] || last.Merge != LoadsTag) return true;
        if (!Base64.IsValid(last.Reason)) return false;
        var reader = new ByteReader(Convert.FromBase64String(last.Reason));
        for (int i = 0; i < groups.Count; i++)
        {
            if (!reader.TryVarint(out ulong writes) || !reader.TryVarint(out ulong reads)
                || !reader.TryFlag(out bool isUnknown) || !reader.TryFlag(out bool needsCore)
                || !reader.TryByte(out byte verdict) || !TryReadOptional(ref reader, out byte[]? key))
                return false;
            var advice = new SplitAdvice((SplitVerdict)(verdict & 0xf), key) { SpanningTenths = verdict >> 4 };
            var load = new GroupLoad(writes, reads) { IsUnknown = isUnknown, NeedsCore = needsCore, Advice = advice };
            groups[i] = groups[i] with { Load = load };
        }
        troubles = troubles[..^1];
        return EncodeLoads(groups) == last.Reason;
    }
}
