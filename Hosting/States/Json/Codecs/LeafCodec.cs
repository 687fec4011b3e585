using System.Text.Json;

namespace Orleans.Raft.States;

internal delegate bool LeafReader<T>(ref Utf8JsonReader json, out T value);

/// <summary>The codec of a type whose values are one token.</summary>
/// <param name="token">The token that <paramref name="read"/> accepts; none for any.</param>
internal sealed class LeafCodec<T>(
    StateCodecs codecs, JsonTokenType token, Action<JsonOutput, T> write, LeafReader<T> read)
    : Codec(typeof(T), codecs)
{
    public override bool CanStandFor(Codec declared) => true;

    public void Write(JsonOutput output, T value) => write(output, value);

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (declared != this && declared.Type != typeof(object))
        {
            OpaqueCodec.WriteChecked(writer, value, declared, mayBeBinary: true);
            return;
        }
        if (declared != this && !OpaqueCodec.IsPlain(value) && !writer.IsComputed)
        {
            byte[]? bytes = Codecs.Binary.TryWrite(value, out object? copy);
            writer.Keep(ExactKind.Value, bytes, enumType: value is Enum && copy is not Enum ? Name.Text : null);
        }
        write(writer.Output, (T)value);
        // In an object member, Json.NET would take a whole decimal for an integer.
        if (declared != this && value is decimal { Scale: 0 }) writer.Output.Add(".0"u8);
    }

    public bool TryRead(ref Utf8JsonReader json, out T value)
    {
        value = default!;
        return (json.TokenType == token || token == JsonTokenType.None) && read(ref json, out value);
    }

    public override bool TryReadPlain(ref Utf8JsonReader json, out object? value)
    {
        bool isRead = TryRead(ref json, out T read);
        value = read;
        return isRead;
    }
}
