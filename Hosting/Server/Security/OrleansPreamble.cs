using System.Buffers;
using System.Buffers.Binary;
using Orleans.Serialization;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.Session;

namespace Orleans.Raft.Server;

/// <summary>The bytes that an Orleans client sends before its messages: a length in four little-endian bytes, and an
/// object with the id that the client has chosen.</summary>
internal readonly record struct OrleansPreamble(ReadOnlySequence<byte> Bytes, GrainId Client)
{
    private const int MaxBytes = 1024;

    /// <summary>
    /// Orleans' internal preamble type. The preamble is decoded with Orleans' own codec, which guarantees that this
    /// code reads the same client id as Orleans.
    /// </summary>
    public static Type Type { get; } =
        Type.GetType("Orleans.Runtime.Messaging.ConnectionPreamble, Orleans.Core", throwOnError: true)!;

    /// <summary>The preamble's bytes, with its length; null if it has not fully arrived.</summary>
    /// <exception cref="InvalidDataException">It is too long.</exception>
    public static ReadOnlySequence<byte>? FindBytes(ReadOnlySequence<byte> bytes)
    {
        var start = new SequenceReader<byte>(bytes);
        if (!start.TryReadLittleEndian(out int length)) return null;
        if ((uint)length > MaxBytes) throw new InvalidDataException("it is not an Orleans client");
        return start.Remaining < length ? null : bytes.Slice(0, sizeof(int) + length);
    }

    /// <summary>Whether the bytes have the shape of exactly one preamble.</summary>
    public static bool IsWhole(ReadOnlySequence<byte> bytes)
    {
        var start = new SequenceReader<byte>(bytes);
        return start.TryReadLittleEndian(out int length) && length <= MaxBytes && start.Remaining == length;
    }

    /// <summary>A gateway's answer that has only a cluster id; null if Orleans' preamble has no such member.</summary>
    public static byte[]? WithClusterId(string id, Serializer serializer)
    {
        if (Type.GetProperty("ClusterId") is not { CanWrite: true } member) return null;
        object preamble = Activator.CreateInstance(Type, nonPublic: true)!;
        member.SetValue(preamble, id);
        var body = new ArrayBufferWriter<byte>();
        using SerializerSession session = serializer.SessionPool.GetSession();
        var writer = Writer.Create(body, session);
        session.CodecProvider.GetCodec(Type).WriteField(ref writer, 0, Type, preamble);
        writer.Commit();
        byte[] bytes = [0, 0, 0, 0, .. body.WrittenSpan];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, body.WrittenCount);
        return bytes;
    }

    /// <summary>Reads the preamble; null if it has not fully arrived.</summary>
    /// <param name="allowsAnyId">Whether the id need not be a random one.</param>
    /// <exception cref="InvalidDataException">It is too long, or its id is not allowed.</exception>
    public static OrleansPreamble? Find(ReadOnlySequence<byte> bytes, Serializer serializer, bool allowsAnyId = false)
    {
        if (FindBytes(bytes) is not { } own) return null;
        using SerializerSession session = serializer.SessionPool.GetSession();
        var reader = Reader.Create(own.Slice(sizeof(int)), session);
        object? preamble = session.CodecProvider.GetCodec(Type).ReadValue(ref reader, reader.ReadFieldHeader());
        var client = (GrainId)Type.GetProperty("NodeIdentity")!.GetValue(preamble)!;
        // A silo's own client has an id that can be guessed. A connection with that id would get the silo's replies.
        return allowsAnyId || (client.IsClient() && Guid.TryParseExact(client.Key.ToString(), "N", out _))
            ? new OrleansPreamble(own, client)
            : throw new InvalidDataException("its id is not that of an external client");
    }
}
