using System.Text.Json;

namespace Orleans.Raft.Server;

/// <summary>An array of bytes is <c>{"$type":NAME,"$value":BASE64}</c>.</summary>
internal sealed class BytesCodec(StateCodecs codecs) : Codec(typeof(byte[]), codecs)
{
    public static void Write(JsonOutput output, ReadOnlySpan<byte> quotedType, byte[] bytes)
    {
        output.Add("{\"$type\":"u8);
        output.Add(quotedType);
        output.Add(",\"$value\":"u8);
        output.AddBase64(bytes);
        output.Add('}');
    }

    /// <summary>Begins an object whose value follows as JSON. Version 0.4.0 reads the binary copy instead.</summary>
    public static void BeginJson(JsonOutput output, byte[] copy)
    {
        Write(output, "\"$binary\""u8, copy);
        output.Length--;
        output.Add(",\"$json\":"u8);
    }

    /// <summary>Reads a value in Orleans' binary format, from the value of its <c>$type</c>.</summary>
    public static object? ReadValue(ref Utf8JsonReader json, StateReader reader, Codec declared)
    {
        if (!json.Read() || ReadBytes(ref json) is not { } bytes) return null;
        int offset = reader.OffsetOf(ref json);
        if (!json.Read() || !json.ValueSpan.SequenceEqual("$json"u8) || !json.Read()) return reader.Codecs.Binary.Read(bytes);
        object? value = reader.Read(ref json, declared);
        if (bytes is not []) reader.Copies?[offset] = value;
        return value;
    }

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        writer.NoteList(value, writer.Output.Length);
        Write(writer.Output, Name.Quoted, (byte[])value);
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        ReadBytes(ref json);

    private static byte[]? ReadBytes(ref Utf8JsonReader json) =>
        json.TokenType == JsonTokenType.PropertyName && json.ValueSpan.SequenceEqual("$value"u8) && json.Read()
        && json.TokenType == JsonTokenType.String && json.TryGetBytesFromBase64(out byte[]? bytes) ? bytes : null;
}
