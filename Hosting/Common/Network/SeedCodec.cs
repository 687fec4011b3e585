using System.Buffers.Binary;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Common;

/// <summary>The bodies of a request to the seeds' group and of its answer.</summary>
internal static class SeedCodec
{
    // The status, and the length of the leader's name.
    private const int ReplyHeaderBytes = 3;

    public static byte[] Encode(GroupRequest request) => [request.WireKind, .. request.Batch.Span];

    public static GroupRequest DecodeRequest(ReadOnlyMemory<byte> body) =>
        body.Span is [(byte)RequestKind.Write or (byte)RequestKind.LinearizableRead, ..]
            ? new GroupRequest((RequestKind)body.Span[0], body[1..])
            : throw new InvalidDataException("its request is neither a read nor a write");

    public static byte[] Encode(GroupReply reply)
    {
        byte[] leader = Encoding.UTF8.GetBytes(reply.LeaderHint?.Value ?? "");
        byte[] body = [(byte)reply.Status, 0, 0, .. leader, .. reply.Answers.Span];
        BinaryPrimitives.WriteUInt16LittleEndian(body.AsSpan(1), (ushort)leader.Length);
        return body;
    }

    public static GroupReply DecodeReply(ReadOnlyMemory<byte> body)
    {
        ReadOnlySpan<byte> bytes = body.Span;
        int end = ReplyHeaderBytes;
        if (bytes.Length >= end) end += BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]);
        if (bytes.Length < end || !Enum.IsDefined((GroupReplyStatus)bytes[0]))
            throw new InvalidDataException("its answer cannot be read");
        return new GroupReply((GroupReplyStatus)bytes[0], body[end..],
            end > ReplyHeaderBytes ? new NodeName(Encoding.UTF8.GetString(bytes[ReplyHeaderBytes..end])) : null);
    }
}
