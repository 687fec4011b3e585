using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>Refuses a text with half a character, which the serializer would replace with U+FFFD.</summary>
internal sealed class JsonWholeText : JsonConverter<string>
{
    public override string? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
        reader.GetString();

    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WriteStringValue(RequireWhole(value));

    public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WritePropertyName(RequireWhole(value));

    private static ReadOnlySpan<char> RequireWhole(ReadOnlySpan<char> text)
    {
        for (ReadOnlySpan<char> rest = text; rest.IndexOfAnyInRange('\ud800', '\udfff') is >= 0 and int at;)
        {
            if (Rune.DecodeFromUtf16(rest[at..], out _, out int length) != OperationStatus.Done)
                throw new JsonLossException("The text has half a character (a surrogate without its other half).");
            rest = rest[(at + length)..];
        }
        return text;
    }

    public sealed class OneChar : JsonConverter<char>
    {
        public override char Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonMetadataServices.CharConverter.Read(ref reader, type, options);

        public override void Write(Utf8JsonWriter writer, char value, JsonSerializerOptions options) =>
            writer.WriteStringValue(RequireWhole([value]));

        public override void WriteAsPropertyName(Utf8JsonWriter writer, char value, JsonSerializerOptions options) =>
            writer.WritePropertyName(RequireWhole([value]));
    }
}
