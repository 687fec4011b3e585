using System.Diagnostics.CodeAnalysis;
using Orleans.Raft.Core;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Lets the decoder of control frames read the fields of <see cref="FieldReader"/> with a <see cref="ByteReader"/>. A
/// new decoder of a whole message uses <see cref="FieldReader"/> itself.
/// </summary>
internal static class ByteReaderFields
{
    public static bool TryFlag(this ref ByteReader reader, out bool value) =>
        reader.TryRead((ref FieldReader fields) => fields.ReadBool(), out value);

    public static bool TryText(this ref ByteReader reader, out string value) =>
        reader.TryRead((ref FieldReader fields) => fields.ReadText(), out value);

    public static bool TryCount(this ref ByteReader reader, out int count) =>
        reader.TryRead((ref FieldReader fields) => fields.ReadCount(), out count);

    public static bool TryGroup(this ref ByteReader reader, out GroupId group) =>
        reader.TryRead((ref FieldReader fields) => fields.ReadGroup(), out group);

    public static bool TryName(this ref ByteReader reader, out NodeName value) =>
        reader.TryRead(MetaBytes.ReadName, out value);

    public static bool TryTexts(this ref ByteReader reader, out string[] values) =>
        reader.TryRead(MetaBytes.ReadTexts, out values);

    public static bool TryGuid(this ref ByteReader reader, out Guid value) =>
        reader.TryRead(MetaBytes.ReadGuid, out value);

    public static bool TryDescriptor(this ref ByteReader reader, [NotNullWhen(true)] out GroupDescriptor? descriptor) =>
        reader.TryRead(MetaBytes.ReadDescriptor, out descriptor);

    public static bool TryRead<T>(this ref ByteReader reader, ItemReader<T> read, out T value)
    {
        var fields = new FieldReader(reader.Rest);
        value = read(ref fields);
        return fields.IsSound && reader.TryBytes((ulong)(reader.Rest.Length - fields.Remaining), out _);
    }
}
