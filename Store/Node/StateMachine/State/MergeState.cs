using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>How a merge ended for a group. Stored and sent as one byte.</summary>
internal enum MergeOutcome : byte
{
    /// <summary>No merge has ended yet.</summary>
    None = 0,

    /// <summary>This group was the target and now owns the source's keys.</summary>
    Taken = 1,

    /// <summary>The merge was cancelled permanently, and no keys moved.</summary>
    Abandoned = 2,
}

/// <summary>A group's replicated merge state. Immutable.</summary>
/// <param name="Last">
/// The newest merge that has ended here. Invariant: it never falls, and steps of older merges change nothing.
/// </param>
/// <param name="Frozen">
/// Set in a source. Invariant: newer than <see cref="Last"/>, and never set together with <see cref="Incoming"/>.
/// </param>
/// <param name="Incoming">Set in a target. Invariant: newer than <see cref="Last"/>.</param>
internal sealed record MergeState(MergeId Last, MergeOutcome Outcome, FrozenMerge? Frozen, IncomingMerge? Incoming)
{
    public static readonly MergeState None = new(default, MergeOutcome.None, null, null);

    /// <summary>
    /// Returns the state after a merge has ended. Any freeze or received content from that merge or an older one is
    /// cleared.
    /// </summary>
    internal MergeState Ended(MergeId merge, MergeOutcome outcome) => new(merge, outcome,
        Frozen?.Merge <= merge ? null : Frozen, Incoming?.Merge <= merge ? null : Incoming);
}

/// <summary>The merge for which a source is frozen.</summary>
internal sealed record FrozenMerge(MergeId Merge, GroupId Target);

/// <summary>The chunks that a target has received from its source so far.</summary>
internal sealed class IncomingMerge
{
    internal IncomingMerge(MergeId merge, GroupDescriptor source, long totalBytes, uint checksum, byte[][] chunks)
    {
        Merge = merge;
        Source = source;
        TotalBytes = totalBytes;
        Checksum = checksum;
        Chunks = chunks;
        NextOffsetBytes = chunks.Sum(chunk => (long)chunk.Length);
    }

    public MergeId Merge { get; }

    /// <summary>The source's id, range and range version, without its members.</summary>
    public GroupDescriptor Source { get; }

    public long TotalBytes { get; }

    /// <summary>The CRC-32C of the complete content.</summary>
    public uint Checksum { get; }

    /// <summary>The offset of the next expected chunk.</summary>
    public long NextOffsetBytes { get; }

    public bool IsComplete => NextOffsetBytes == TotalBytes;

    internal byte[][] Chunks { get; }

    internal IncomingMerge With(ReadOnlySpan<byte> chunk) =>
        new(Merge, Source, TotalBytes, Checksum, [.. Chunks, chunk.ToArray()]);
}
