using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>The index of the last entry in a replica's log.</summary>
internal readonly record struct LogEnd(GroupId Group, ReplicaId Replica, LogIndex Index);

/// <summary>
/// A batch of <see cref="RequestKind.Maintain"/> that asks a node for the <see cref="LogEnd"/> of each of its replicas. Its
/// first byte is no <see cref="MaintenanceStep"/>, so older nodes answer Malformed.
/// </summary>
internal static class LogEndsRequest
{
    private const byte Mark = 0x81;

    public static GroupRequest To(NodeName node) => new(RequestKind.Maintain, (byte[])[Mark, .. Encoding.UTF8.GetBytes(node.Value)]);

    /// <summary>The node that is asked; null for any other request.</summary>
    public static NodeName? FindNode(in GroupRequest request) =>
        request.Kind == RequestKind.Maintain && request.Batch.Span is [Mark, _, ..] batch
            ? new NodeName(Encoding.UTF8.GetString(batch[1..]))
            : null;

    /// <summary>Encodes the answer.</summary>
    public static byte[] Encode(IEnumerable<LogEnd> ends)
    {
        var buffer = new ByteBuffer();
        foreach (LogEnd end in ends)
        {
            buffer.UInt32(end.Group.Value);
            buffer.Varint(end.Replica.Value);
            buffer.Varint(end.Index.Value);
        }
        return buffer.ToArray();
    }

    /// <exception cref="InvalidDataException">The answer is malformed.</exception>
    public static List<LogEnd> Decode(ReadOnlySpan<byte> answer)
    {
        List<LogEnd> ends = [];
        for (var reader = new ByteReader(answer); !reader.IsAtEnd;)
        {
            if (!reader.TryUInt32(out uint group) || !reader.TryVarint(out ulong replica) || !reader.TryVarint(out ulong index))
                throw new InvalidDataException("A node's list of its logs is malformed.");
            ends.Add(new LogEnd(new GroupId(group), new ReplicaId(replica), new LogIndex(index)));
        }
        return ends;
    }
}
