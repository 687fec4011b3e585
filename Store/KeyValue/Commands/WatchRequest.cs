using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Asks a group for the changes of some ranges of its keys. The group waits a while for a change.</summary>
/// <param name="After">The version up to which the watcher has all changes; null to start from now.</param>
internal sealed record WatchRequest(WatchedRanges Ranges, long? After)
{
    private const byte Start = 0;
    private const byte Follow = 1;
    private const byte CatchUp = 2;

    /// <summary>
    /// Whether the group answers after a ReadIndex round, without waiting for a change. The answer then ends with the
    /// writes of prepared transactions, which have the version 0.
    /// </summary>
    public bool CatchesUp { get; init; }

    public byte[] Encode()
    {
        var buffer = new ByteBuffer();
        buffer.Byte(After is null ? Start : CatchesUp ? CatchUp : Follow);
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
        var reader = new FieldReader(bytes);
        byte kind = reader.ReadByte(max: CatchUp);
        long after = reader.ReadLong();
        List<KeyRange> ranges = [reader.ReadRange()];
        while (reader.Remaining > 0)
        {
            ranges.Add(reader.ReadRange());
            reader.Require(ranges[^1].Start.Span.SequenceCompareTo(ranges[^2].Start.Span) >= 0);
        }
        if (!reader.IsSound) return false;
        request =
            new WatchRequest(new WatchedRanges(ranges), kind == Start ? null : after) { CatchesUp = kind == CatchUp };
        return true;
    }
}
