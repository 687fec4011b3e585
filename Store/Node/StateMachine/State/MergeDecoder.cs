using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Decodes the chunks of one incoming merge as they arrive, so that taking over is quick. A cache, not part of the
/// replicated state.
/// </summary>
internal sealed class MergeDecoder(GroupId target, StoreLimits limits, FaultPoints faults)
{
    private readonly GroupStateDecoder _decoder = new(limits, faults);
    private int _decodedChunks;
    private string? _undecodable;

    /// <summary>
    /// Decodes the chunks that are not decoded yet: normally just the latest, but all of them after a restart.
    /// </summary>
    public void CatchUp(IncomingMerge incoming)
    {
        int count = incoming.Chunks.Length;
        if (incoming.IsComplete && faults.Has(FaultPoint.MergeDropsTail)) count--;
        try
        {
            while (_undecodable is null && _decodedChunks < count) _decoder.Add(incoming.Chunks[_decodedChunks++]);
        }
        catch (InvalidDataException malformed)
        {
            _undecodable = malformed.Message;
        }
    }

    /// <summary>The source's state; null if the content is damaged or belongs to another group.</summary>
    public GroupState? Complete(IncomingMerge incoming, out string? problem)
    {
        problem = null;
        uint checksum = 0;
        foreach (byte[] chunk in incoming.Chunks) checksum = Crc32C.Append(checksum, chunk);
        if (checksum != incoming.Checksum)
        {
            problem = $"The content that {target} received in {incoming.Merge} is damaged: its checksum is wrong.";
            return null;
        }
        CatchUp(incoming);
        try
        {
            GroupState? source = _undecodable is null ? _decoder.Complete() : null;
            if (source is not null && source.Descriptor == incoming.Source) return source;
            problem = _undecodable ?? $"In {incoming.Merge}, {target} received the content of {source!.Descriptor}.";
        }
        catch (InvalidDataException malformed)
        {
            problem = malformed.Message;
        }
        return null;
    }
}
