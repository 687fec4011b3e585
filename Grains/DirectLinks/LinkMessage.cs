using System.Buffers.Binary;
using System.Text;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

internal enum LinkMessageKind : byte
{
    /// <summary>A frame for the silo's node.</summary>
    Frame = 1,

    /// <summary>A batch for one of the silo's replicas: the group, the request's kind, and the batch.</summary>
    Request = 2,

    /// <summary>The reply to the request with the same number: its status, leader, reason and answers.</summary>
    Reply = 3,

    /// <summary>Asks for an <see cref="Echo"/> with the same number.</summary>
    Ping = 4,
    Echo = 5,
}

/// <summary>
/// A message on a direct link: the length of its body (4 bytes, little-endian), its kind (1 byte), its number (4 bytes),
/// and the body. Version 1 of this format is named when a link is opened.
/// </summary>
internal readonly ref struct LinkMessage(LinkMessageKind kind, uint number, ReadOnlySpan<byte> body)
{
    public const int Version = 1;
    public const int HeaderBytes = 9;

    /// <summary>Larger frames and batches travel in Orleans' messages, which have a limit of their own.</summary>
    public const int MostBodyBytes = 96 << 20;

    public LinkMessageKind Kind { get; } = kind;

    public uint Number { get; } = number;

    public ReadOnlySpan<byte> Body { get; } = body;

    /// <summary>The length of the message that the bytes begin with, or that of a header if they are shorter.</summary>
    /// <exception cref="InvalidDataException">The header is invalid.</exception>
    public static int LengthOf(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < HeaderBytes) return HeaderBytes;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        return length <= MostBodyBytes && (LinkMessageKind)bytes[4] is >= LinkMessageKind.Frame and <= LinkMessageKind.Echo
            ? HeaderBytes + (int)length
            : throw new InvalidDataException("a message has an invalid header");
    }

    /// <param name="bytes">Exactly one message, as <see cref="LengthOf"/> has measured it.</param>
    public static LinkMessage Of(ReadOnlySpan<byte> bytes) =>
        new((LinkMessageKind)bytes[4], BinaryPrimitives.ReadUInt32LittleEndian(bytes[5..]), bytes[HeaderBytes..]);

    /// <summary>Writes a message whose body consists of two parts.</summary>
    public static void Write(
        ByteBuffer target, LinkMessageKind kind, uint number, ReadOnlySpan<byte> start, ReadOnlySpan<byte> rest)
    {
        target.UInt32((uint)(start.Length + rest.Length));
        target.Byte((byte)kind);
        target.UInt32(number);
        target.Bytes(start);
        target.Bytes(rest);
    }

    /// <summary>What comes before the batch. It is valid until this thread makes the next start.</summary>
    public static ReadOnlySpan<byte> StartOf(GroupId group, GroupRequest request)
    {
        var start = ByteBuffer.Scratch(expectedBytes: 0);
        start.UInt32(group.Value);
        start.Byte(request.WireKind);
        return start.Written;
    }

    /// <summary>What comes before the answers. It is valid until this thread makes the next start.</summary>
    public static ReadOnlySpan<byte> StartOf(in GroupReply reply)
    {
        var start = ByteBuffer.Scratch(expectedBytes: 0);
        start.Byte((byte)reply.Status);
        start.Block(Encoding.UTF8.GetBytes(reply.LeaderHint?.Value ?? ""));
        start.Block(Encoding.UTF8.GetBytes(reply.Reason ?? ""));
        return start.Written;
    }

    /// <exception cref="InvalidDataException">The body is no request.</exception>
    public (GroupId Group, GroupRequest Request) ReadRequest()
    {
        var reader = new ByteReader(Body);
        return reader.TryUInt32(out uint group) && reader.TryByte(out byte requestKind)
            ? (new GroupId(group), GroupRequest.FromWire(requestKind, reader.Rest.ToArray()))
            : throw new InvalidDataException("a request is too short");
    }

    /// <exception cref="InvalidDataException">The body is no reply.</exception>
    public GroupReply ReadReply()
    {
        var reader = new ByteReader(Body);
        return reader.TryByte(out byte status) && Enum.IsDefined((GroupReplyStatus)status)
            && reader.TryBlock(out ReadOnlySpan<byte> leader) && reader.TryBlock(out ReadOnlySpan<byte> reason)
            ? new GroupReply((GroupReplyStatus)status, reader.Rest.ToArray(),
                leader.IsEmpty ? null : new NodeName(Encoding.UTF8.GetString(leader)),
                reason.IsEmpty ? null : Encoding.UTF8.GetString(reason))
            : throw new InvalidDataException("a reply cannot be read");
    }
}
