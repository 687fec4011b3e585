using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>An array of bytes is <c>{"$type":NAME,"$value":BASE64}</c>.</summary>
internal sealed class BytesCodec(StateCodecs codecs) : Codec(typeof(byte[]), codecs)
{
    /// <summary>Begins an object whose value follows as JSON. Releases up to 0.7.0 have also put a binary copy into its
    /// <c>$value</c>, which a read skips.</summary>
    public static void BeginJson(JsonOutput output) =>
        output.Add("{\"$type\":\"$binary\",\"$value\":\"\",\"$json\":"u8);

    /// <summary>Writes a value that has only Orleans' binary format.</summary>
    public static void WriteBinary(StateWriter writer, byte[] copy)
    {
        Write(writer.Output, "\"$binary\""u8, copy);
        if (BinaryShape.Of(writer.Codecs, copy) is not { } shape) return;
        writer.Output.Length--;
        writer.Output.Add(",\"$shape\":"u8);
        writer.Output.AddBase64(shape);
        writer.Output.Add('}');
    }

    /// <summary>Reads a value in Orleans' binary format, from the value of its <c>$type</c>.</summary>
    public static object? ReadValue(ref Utf8JsonReader json, StateReader reader, Codec declared)
    {
        if (!json.Read() || ReadBytes(ref json, "$value"u8) is not { } bytes) return null;
        int offset = reader.OffsetOf(ref json);
        if (!json.Read() || !json.ValueSpan.SequenceEqual("$json"u8) || !json.Read())
        {
            object? copy = reader.Codecs.Binary.Read(bytes);
            if (ReadBytes(ref json, "$shape"u8) is { } shape) BinaryShape.Require(reader.Codecs, copy, bytes, shape);
            return copy;
        }
        if (bytes is not []) reader.Copies?.Add(offset);
        return reader.Read(ref json, declared);
    }

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        writer.NoteList(value, writer.Output.Length);
        Write(writer.Output, Name.Quoted, (byte[])value);
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        ReadBytes(ref json, "$value"u8);

    private static void Write(JsonOutput output, ReadOnlySpan<byte> quotedType, byte[] bytes)
    {
        output.Add("{\"$type\":"u8);
        output.Add(quotedType);
        output.Add(",\"$value\":"u8);
        output.AddBase64(bytes);
        output.Add('}');
    }

    private static byte[]? ReadBytes(ref Utf8JsonReader json, ReadOnlySpan<byte> name) =>
        json.TokenType == JsonTokenType.PropertyName && json.ValueSpan.SequenceEqual(name) && json.Read()
        && json.TokenType == JsonTokenType.String && json.TryGetBytesFromBase64(out byte[]? bytes) ? bytes : null;
}
