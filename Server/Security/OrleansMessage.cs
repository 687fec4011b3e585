using System.Buffers;
using System.Buffers.Binary;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Session;

namespace Orleans.Raft.Server;

/// <summary>
/// One message of Orleans' protocol. On the wire it consists of the header length and the body length (4 bytes each,
/// little-endian), the header, and the body. The header begins with flags, the call number, the sender and the target.
/// </summary>
internal readonly record struct OrleansMessage(ReadOnlySequence<byte> Bytes, ReadOnlySequence<byte> Body, int Flags)
{
    private const int LengthsBytes = 8;
    private const int DirectionMask = 0xF << 16;
    private const int RequestDirection = 1 << 16;
    private const int ResponseDirection = 2 << 16;

    public bool IsResponse => (Flags & DirectionMask) == ResponseDirection;

    public bool AwaitsResponse => (Flags & DirectionMask) == RequestDirection;

    /// <summary>The first message in <paramref name="bytes"/>; null if it has not fully arrived.</summary>
    /// <exception cref="InvalidDataException">Its lengths are beyond the limits.</exception>
    public static OrleansMessage? Find(ReadOnlySequence<byte> bytes, MessagingOptions limits)
    {
        var reader = new SequenceReader<byte>(bytes);
        if (!reader.TryReadLittleEndian(out int header) || !reader.TryReadLittleEndian(out int body)
            || !reader.TryReadLittleEndian(out int flags)) return null;
        if (header < sizeof(int) || header > limits.MaxMessageHeaderSize || (uint)body > limits.MaxMessageBodySize)
            throw new InvalidDataException(
                $"it sent a message of invalid size, with a header of {header} bytes and a body of {body} bytes");
        long length = (long)LengthsBytes + header + body;
        return bytes.Length < length
            ? null
            : new OrleansMessage(bytes.Slice(0, length), bytes.Slice(length - body, body), flags);
    }

    /// <summary>Whether the sender is this client or one of its observers, whose ids begin with the client's.</summary>
    public bool IsFrom(GrainId client, Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Bytes.Slice(LengthsBytes + sizeof(int) + sizeof(long), Body.Start), session);
        return IdSpanCodec.ReadRaw(ref reader) == client.Type.Value
            && IdSpanCodec.ReadRaw(ref reader).AsSpan().StartsWith(client.Key.AsSpan());
    }

    /// <summary>The generated type that stands for the called method. The arguments are not read.</summary>
    public Type? ReadBodyType(Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Body, session);
        return Serialization.Codecs.FieldHeaderCodec.ReadFieldHeader(ref reader).FieldType;
    }

    /// <summary>Builds the response that reports a failure to the sender of this request.</summary>
    public byte[] Fail(Exception failure, Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Bytes.Slice(LengthsBytes + sizeof(int)), session);
        var header = new ArrayBufferWriter<byte>();
        var writer = Writer.Create(header, session);
        writer.WriteInt32(ResponseDirection);
        writer.WriteInt64(reader.ReadInt64());
        IdSpan[] sender = [IdSpanCodec.ReadRaw(ref reader), IdSpanCodec.ReadRaw(ref reader)];
        IdSpan[] target = [IdSpanCodec.ReadRaw(ref reader), IdSpanCodec.ReadRaw(ref reader)];
        foreach (IdSpan part in target.Concat(sender)) IdSpanCodec.WriteRaw(ref writer, part);
        // The sender's silo and the target's are left empty; the gateway fills them in.
        writer.WriteVarUInt32(0);
        writer.WriteVarUInt32(0);
        writer.Commit();
        byte[] body = serializer.SerializeToArray<object>(Response.FromException(failure));
        byte[] message = [.. new byte[LengthsBytes], .. header.WrittenSpan, .. body];
        BinaryPrimitives.WriteInt32LittleEndian(message, header.WrittenCount);
        BinaryPrimitives.WriteInt32LittleEndian(message.AsSpan(sizeof(int)), body.Length);
        return message;
    }
}
