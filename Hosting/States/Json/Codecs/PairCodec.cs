using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>A <see cref="KeyValuePair{TKey, TValue}"/> is <c>{"Key":KEY,"Value":VALUE}</c>, without its type.</summary>
internal sealed class PairCodec<TKey, TValue>(StateCodecs codecs) : Codec(typeof(KeyValuePair<TKey, TValue>), codecs)
{
    private readonly string _key = NameOf("Key", codecs);
    private readonly string _value = NameOf("Value", codecs);

    private Codec Key => field ??= Codecs.OfRoot(typeof(TKey));

    private Codec Value => field ??= Codecs.OfRoot(typeof(TValue));

    public override bool MayBeNamed => false;

    public override bool CanStandFor(Codec declared) => true;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (declared != this)
        {
            OpaqueCodec.WriteChecked(writer, value, declared, mayBeBinary: true);
            return;
        }
        var pair = (KeyValuePair<TKey, TValue>)value;
        writer.Output.Add('{');
        writer.Output.AddString(_key);
        writer.Output.Add(':');
        writer.Write(pair.Key, Key);
        writer.Output.Add(',');
        writer.Output.AddString(_value);
        writer.Output.Add(':');
        writer.Write(pair.Value, Value);
        writer.Output.Add('}');
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing)
    {
        (TKey key, TValue value) = (default!, default!);
        for (; json.TokenType == JsonTokenType.PropertyName; json.Read())
        {
            string name = StateReader.TextOf(ref json)!;
            json.Read();
            if (name.Equals(_key, StringComparison.OrdinalIgnoreCase)) key = reader.ReadItem<TKey>(ref json, Key);
            else if (!name.Equals(_value, StringComparison.OrdinalIgnoreCase)) json.Skip();
            else value = reader.ReadItem<TValue>(ref json, Value);
        }
        return KeyValuePair.Create(key, value);
    }

    private static string NameOf(string member, StateCodecs codecs) =>
        ((DefaultContractResolver)codecs.Json.Settings.ContractResolver).GetResolvedPropertyName(member);
}
