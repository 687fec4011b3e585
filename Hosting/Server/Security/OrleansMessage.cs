using System.Buffers;
using System.Buffers.Binary;
using Orleans.Configuration;
using Orleans.Raft.Grains;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Invocation;
using Orleans.Serialization.Session;
using Orleans.Serialization.WireProtocol;

namespace Orleans.Raft.Server;

/// <summary>
/// One message of Orleans' protocol. On the wire it consists of the header length and the body length (4 bytes each,
/// little-endian), the header, and the body. The header begins with flags, the call number, the sender and the target.
/// </summary>
/// <param name="Bytes">As much of the message as has arrived.</param>
/// <param name="Body">As much of the body as has arrived.</param>
/// <param name="BodyBytes">The length of the whole body.</param>
internal readonly record struct OrleansMessage(
    ReadOnlySequence<byte> Bytes, ReadOnlySequence<byte> Body, int Flags, int BodyBytes)
{
    private const int LengthsBytes = 8;
    private const int DirectionMask = 0xF << 16;
    private const int RequestDirection = 1 << 16;
    private const int ResponseDirection = 2 << 16;
    private const int HasRequestContext = 1 << 4;
    private const int HasCacheUpdates = 1 << 7;

    public bool IsResponse => (Flags & DirectionMask) == ResponseDirection;

    public bool AwaitsResponse => (Flags & DirectionMask) == RequestDirection;

    /// <summary>Whether the header tells the silos that it passes where grains are, or are no longer.</summary>
    public bool UpdatesCache => (Flags & HasCacheUpdates) != 0;

    public bool IsComplete => Body.Length == BodyBytes;

    public long Length => Bytes.Length - Body.Length + BodyBytes;

    /// <summary>
    /// The first message in <paramref name="bytes"/>; null until a small message has fully arrived, or enough of a
    /// large one to tell its type.
    /// </summary>
    /// <exception cref="InvalidDataException">Its lengths are beyond the limits.</exception>
    public static OrleansMessage? Find(ReadOnlySequence<byte> bytes, MessagingOptions limits)
    {
        var reader = new SequenceReader<byte>(bytes);
        if (!reader.TryReadLittleEndian(out int header) || !reader.TryReadLittleEndian(out int body)
            || !reader.TryReadLittleEndian(out int flags)) return null;
        if (header < sizeof(int) || header > limits.MaxMessageHeaderSize || (uint)body > limits.MaxMessageBodySize)
            throw new InvalidDataException(
                $"it sent a message of invalid size, with a header of {header} bytes and a body of {body} bytes");
        long bodyStart = (long)LengthsBytes + header, arrived = Math.Min(body, bytes.Length - bodyStart);
        return arrived < Math.Min(body, CallMemory.SmallBytes)
            ? null
            : new OrleansMessage(bytes.Slice(0, bodyStart + arrived), bytes.Slice(bodyStart, arrived), flags, body);
    }

    /// <summary>Whether the sender is this client or one of its observers, whose ids begin with the client's.</summary>
    public bool IsFrom(GrainId client, Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Bytes.Slice(LengthsBytes + sizeof(int) + sizeof(long), Body.Start), session);
        return IdSpanCodec.ReadRaw(ref reader) == client.Type.Value
            && IdSpanCodec.ReadRaw(ref reader).AsSpan().StartsWith(client.Key.AsSpan());
    }

    /// <summary>
    /// Copies a response so that Orleans stops reading its header before the updates. Only the request context
    /// follows them, and nobody reads that of a response.
    /// </summary>
    public void CopyWithoutCacheUpdates(IBufferWriter<byte> output)
    {
        byte[] copy = Bytes.ToArray();
        int flags = Flags & ~(HasCacheUpdates | HasRequestContext);
        BinaryPrimitives.WriteInt32LittleEndian(copy.AsSpan(LengthsBytes), flags);
        output.Write(copy);
    }

    public GrainId ReadTarget(Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Bytes.Slice(LengthsBytes + sizeof(int) + sizeof(long), Body.Start), session);
        _ = (IdSpanCodec.ReadRaw(ref reader), IdSpanCodec.ReadRaw(ref reader)); // The sender.
        return new GrainId(new GrainType(IdSpanCodec.ReadRaw(ref reader)), IdSpanCodec.ReadRaw(ref reader));
    }

    /// <summary>The generated type that stands for the called method. The arguments are not read.</summary>
    public Type? ReadBodyType(Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Body, session);
        return reader.ReadFieldHeader().FieldType;
    }

#pragma warning disable CA1031 // Orleans fails at the same byte, and reports that to the sender.
    /// <summary>Like <see cref="ReadBodyType"/>, but null if the type cannot be read.</summary>
    public Type? FindBodyType(Serializer serializer)
    {
        try
        {
            return ReadBodyType(serializer);
        }
        catch (Exception)
        {
            return null;
        }
    }

    /// <summary>Counts the body's fields at all depths, up to the first malformed one. It decodes no value.</summary>
    public bool HasMoreFieldsThan(long most, Serializer serializer)
    {
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(Body, session);
        try
        {
            for (long fields = 0; reader.Position < Body.Length;)
            {
                Field field = reader.ReadFieldHeader();
                if (field.IsEndBaseOrEndObject) continue;
                if (++fields > most) return true;
                // Skipping an object would skip its fields too.
                if (field.WireType != WireType.TagDelimited) reader.SkipField(field);
            }
            return false;
        }
        catch (Exception)
        {
            return false;
        }
    }
#pragma warning restore CA1031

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
