using System.Text;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>Reads and writes the fields that several formats share, such as names, texts and descriptors.</summary>
internal static class MetaBytes
{
    public static void Flag(this ByteBuffer buffer, bool value) => buffer.Byte(value ? (byte)1 : (byte)0);

    public static void Text(this ByteBuffer buffer, string value) => buffer.Block(Encoding.UTF8.GetBytes(value));

    public static void Name(this ByteBuffer buffer, NodeName value) => buffer.Text(value.Value);

    public static void Texts(this ByteBuffer buffer, IReadOnlyList<string> values)
    {
        buffer.Varint((ulong)values.Count);
        foreach (string value in values) buffer.Text(value);
    }

    public static void Guid(this ByteBuffer buffer, Guid value) => buffer.Bytes(value.ToByteArray());

    public static NodeName ReadName(this ref FieldReader reader)
    {
        string name = reader.ReadText();
        reader.Require(name.Length > 0);
        return new NodeName(name);
    }

    public static string[] ReadTexts(this ref FieldReader reader) =>
        reader.ReadList((ref FieldReader item) => item.ReadText());

    public static Guid ReadGuid(this ref FieldReader reader) =>
        reader.ReadSpan(16) is { IsEmpty: false } bytes ? new Guid(bytes) : default;

    public static KeyRange ReadRange(this ref FieldReader reader) =>
        new(reader.ReadBytes().ToArray(), reader.ReadBytes().ToArray());

    public static GroupDescriptor ReadDescriptor(this ref FieldReader reader)
    {
        ReadOnlySpan<byte> bytes = reader.ReadBytes();
        try
        {
            if (reader.IsSound) return GroupDescriptor.Decode(bytes);
        }
        catch (InvalidDataException)
        {
            reader.Fail();
        }
        return GroupDescriptor.Unknown(default);
    }
}
