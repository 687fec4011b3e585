using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Orleans.Raft.States;

/// <summary>A value in a state's JSON, with its offsets. Its parts are parsed on demand, which a usual read avoids.
/// </summary>
internal sealed partial class StoredValue
{
    private readonly ReadOnlyMemory<byte> _state;

    private StoredValue(ReadOnlyMemory<byte> state, int origin, ref Utf8JsonReader json)
    {
        (_state, NameStart) = (state, origin + (int)json.TokenStartIndex);
        if (json.TokenType == JsonTokenType.PropertyName)
        {
            Name = StateReader.TextOf(ref json);
            json.Read();
        }
        (Kind, Start, Text) = (json.TokenType, origin + (int)json.TokenStartIndex, StateReader.TextOf(ref json));
        json.Skip();
        End = origin + (int)json.BytesConsumed;
    }

    /// <summary>Null unless the value is a member of an object.</summary>
    public string? Name { get; }

    /// <summary>Null unless the value is a string.</summary>
    public string? Text { get; }

    public JsonTokenType Kind { get; }

    public int NameStart { get; }

    public int Start { get; }

    public int End { get; }

    public ReadOnlySpan<byte> Bytes => _state.Span[Start..End];

    public bool IsOneToken => Kind is not (JsonTokenType.StartObject or JsonTokenType.StartArray);

    public List<StoredValue> Parts => field ??= IsOneToken ? [] : ParseParts();

    public StoredValue? this[string name] => Parts.Find(part => part.Name == name);

    public static StoredValue Parse(ReadOnlyMemory<byte> state, int offset = 0)
    {
        Utf8JsonReader json = StateReader.Open(state.Span[offset..]);
        return new(state, offset, ref json);
    }

    /// <summary>Also takes what Json.NET can write beyond the standard, such as a bare <c>NaN</c>. In <see cref="Bytes"/>, each
    /// such symbol appears as a number of the same length.</summary>
    public static StoredValue ParseWithSymbols(ReadOnlyMemory<byte> state)
    {
        try
        {
            return Parse(state);
        }
        catch (JsonException)
        {
            // Latin-1 keeps the offsets. Strings are matched only to be skipped.
            return Parse(Encoding.Latin1.GetBytes(StringOrSymbol().Replace(
                Encoding.Latin1.GetString(state.Span), found => found.Value is ['"', ..] ? found.Value : new('1', found.Length))));
        }
    }

    [GeneratedRegex("""(?>"(?:[^"\\]+|\\.)*"?)|NaN|Infinity|undefined|new \w+\([^()"]*\)""")]
    private static partial Regex StringOrSymbol();

    private List<StoredValue> ParseParts()
    {
        List<StoredValue> parts = [];
        Utf8JsonReader json = StateReader.Open(Bytes);
        while (json.Read() && json.CurrentDepth > 0) parts.Add(new(_state, Start, ref json));
        return parts;
    }
}
