using System.Buffers;
using Orleans.Serialization.Buffers;
using Orleans.Serialization.Cloning;
using Orleans.Serialization.Codecs;
using Orleans.Serialization.WireProtocol;

namespace Orleans.Raft.Grains;

/// <summary>
/// A frame in transit through Orleans, held in a pooled array. Allocating an array per frame on both sender and
/// receiver would produce most of a silo's garbage, and large arrays cause full collections.
/// </summary>
/// <remarks>The bytes can be taken once. If Orleans sends a message again, its frame is empty and counts as lost. If
/// Orleans drops a message, the array is collected like any other.</remarks>
internal sealed class PooledFrame
{
    private readonly int _length;
    private byte[]? _array;

    private PooledFrame(int length) => (_array, _length) = (ArrayPool<byte>.Shared.Rent(length), length);

    /// <summary>The bytes, until they are taken.</summary>
    public Span<byte> Bytes => _array.AsSpan(0, _length);

    public static PooledFrame CopyOf(ReadOnlySpan<byte> bytes)
    {
        var frame = new PooledFrame(bytes.Length);
        bytes.CopyTo(frame.Bytes);
        return frame;
    }

    public Content Take() => new(Interlocked.Exchange(ref _array, null), _length);

    /// <summary>The bytes of a frame, valid until this is disposed of.</summary>
    internal readonly ref struct Content(byte[]? array, int length)
    {
        public ReadOnlySpan<byte> Bytes => array is null ? [] : array.AsSpan(0, length);

        public void Dispose()
        {
            if (array is not null) ArrayPool<byte>.Shared.Return(array);
        }
    }

    /// <summary>Invariant: on the wire a frame looks like a <c>byte[]</c>, which silos of 0.8.0 expect.</summary>
    [RegisterSerializer, RegisterCopier]
    internal sealed class Codec : ShallowCopier<PooledFrame>, IFieldCodec<PooledFrame>
    {
        public void WriteField<TBufferWriter>(
            ref Writer<TBufferWriter> writer, uint fieldIdDelta, Type? expectedType, PooledFrame? value)
            where TBufferWriter : IBufferWriter<byte>
        {
            using Content content = value!.Take();
            ReferenceCodec.MarkValueField(writer.Session);
            writer.WriteFieldHeaderExpected(fieldIdDelta, WireType.LengthPrefixed);
            writer.WriteVarUInt32((uint)content.Bytes.Length);
            writer.Write(content.Bytes);
        }

        public PooledFrame ReadValue<TInput>(ref Reader<TInput> reader, Field field)
        {
            field.EnsureWireType(WireType.LengthPrefixed);
            ReferenceCodec.MarkValueField(reader.Session);
            uint length = reader.ReadVarUInt32();
            if (length > reader.Length)
                throw new InvalidDataException("A frame's declared length exceeds the message that carries it.");
            var frame = new PooledFrame((int)length);
            reader.ReadBytes(frame.Bytes);
            return frame;
        }
    }
}
