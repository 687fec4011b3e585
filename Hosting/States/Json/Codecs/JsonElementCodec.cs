using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>A <see cref="JsonElement"/> is <c>{"$type":NAME,"$value":JSON}</c>.</summary>
internal sealed class JsonElementCodec(StateCodecs codecs) : Codec(typeof(JsonElement), codecs)
{
    private static readonly JsonSerializerOptions Deep = new() { MaxDepth = JsonNet.MaxNesting };

    public override bool CanStandFor(Codec declared) => true;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        writer.Output.Add("{\"$type\":"u8);
        writer.Output.Add(Name.Quoted);
        if (value is JsonElement { ValueKind: not JsonValueKind.Undefined } element)
        {
            writer.Output.Add(",\"$value\":"u8);
            writer.Output.Add(JsonSerializer.SerializeToUtf8Bytes(element, Deep));
        }
        writer.Output.Add('}');
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        json.TokenType == JsonTokenType.EndObject ? default(JsonElement)
        : json.ValueSpan.SequenceEqual("$value"u8) ? JsonElement.ParseValue(ref json)
        : null;
}
