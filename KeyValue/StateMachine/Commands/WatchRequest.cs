using System.Diagnostics.CodeAnalysis;

namespace Orleans.Raft.KeyValue;

/// <summary>Asks a group for the changes of some ranges of its keys. The group waits a while for a change.</summary>
/// <param name="After">The version up to which the watcher has all changes; null to start from now.</param>
internal sealed record WatchRequest(WatchedRanges Ranges, long? After)
{
    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(After is null ? (byte)0 : (byte)1);
        buffer.Varint((ulong)(After ?? 0));
        foreach (KeyRange range in Ranges.Parts)
        {
            buffer.Block(range.Start.Span);
            buffer.Block(range.End.Span);
        }
        return buffer.ToArray();
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out WatchRequest? request)
    {
        request = null;
        var reader = new ByteReader(bytes);
        if (!reader.TryByte(out byte isAfter) || isAfter > 1 || !reader.TryPositive(out long after)) return false;
        var ranges = new List<KeyRange>();
        do
        {
            if (!reader.TryBlock(out ReadOnlySpan<byte> start) || !reader.TryBlock(out ReadOnlySpan<byte> end))
                return false;
            if (ranges.Count > 0 && start.SequenceCompareTo(ranges[^1].Start.Span) < 0) return false;
            ranges.Add(new KeyRange(start.ToArray(), end.ToArray()));
        }
        while (!reader.IsAtEnd);
        request = new WatchRequest(new WatchedRanges(ranges), isAfter == 0 ? null : after);
        return true;
    }
}
