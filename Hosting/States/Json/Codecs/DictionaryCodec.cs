using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>A dictionary is an object with its keys as names. If names cannot be read as keys, it has the one member
/// <c>"$pairs":[KEY,VALUE,KEY,VALUE]</c> instead.</summary>
internal sealed class DictionaryCodec<TKey, TValue>(JsonDictionaryContract contract, Type named, StateCodecs codecs,
    Func<List<KeyValuePair<TKey, TValue>>, object?, object>? build)
    : CollectionCodec<KeyValuePair<TKey, TValue>>(contract.UnderlyingType, named, codecs, build) where TKey : notnull
{
    private readonly KeyNames<TKey> _names = new();

    private Codec Key => field ??= Codecs.Of(typeof(TKey));

    private Codec Value => field ??= Codecs.Of(typeof(TValue));

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        int offset = writer.Output.Length;
        if (!writer.TryBegin(value, this)) return;
        List<KeyValuePair<TKey, TValue>> pairs = [];
        foreach (KeyValuePair<TKey, TValue> pair in (IEnumerable<KeyValuePair<TKey, TValue>>)value) pairs.Add(pair);
        string[] names = new string[pairs.Count];
        KeyFate fate = KeyFate.Kept;
        for (int i = 0; i < names.Length && (fate != KeyFate.Unreadable || writer.IsComputed); i++)
            fate = (KeyFate)Math.Max(
                (int)fate, (int)_names.Name(pairs[i].Key, contract.DictionaryKeyResolver, out names[i]));
        KeepKeys(writer, value, fate == KeyFate.Changed ? pairs.Select(pair => pair.Key).ToArray() : null, offset);
        if (fate == KeyFate.Unreadable && !writer.IsComputed) WritePairs(writer, pairs);
        else WriteNamed(writer, pairs, names);
        writer.Output.Add('}');
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing)
    {
        (object? comparer, Array? keys) = KeysOf(reader, head);
        ICollection<KeyValuePair<TKey, TValue>> pairs = Begin(reader, head, existing, comparer);
        for (int i = 0; json.TokenType == JsonTokenType.PropertyName; i++, json.Read())
        {
            string name = StateReader.TextOf(ref json)!;
            json.Read();
            if (name == "$pairs" && json.TokenType == JsonTokenType.StartArray && !KeyNames<TKey>.TakesAnyName)
            {
                ReadPairs(reader, ref json, pairs);
                continue;
            }
            TKey key = keys is TKey[] exact && i < exact.Length
                ? exact[i]
                : _names.Parse(reader.Names.PresentKeyOf(typeof(TKey), name));
            Put(pairs, key, reader.ReadItem<TValue>(ref json, Value));
        }
        return End(reader, head, pairs, comparer);
    }

    private static void Put(ICollection<KeyValuePair<TKey, TValue>> pairs, TKey key, TValue value)
    {
        if (pairs is IDictionary<TKey, TValue> dictionary) dictionary[key] = value;
        else pairs.Add(new(key, value));
    }

    private void WriteNamed(StateWriter writer, List<KeyValuePair<TKey, TValue>> pairs, string[] names)
    {
        for (int i = 0; i < names.Length; i++)
        {
            writer.Output.Add(',');
            writer.Output.AddString(names[i]);
            writer.Output.Add(':');
            writer.Write(pairs[i].Value, Value);
        }
    }

    private void WritePairs(StateWriter writer, List<KeyValuePair<TKey, TValue>> pairs)
    {
        for (int i = 0; i < pairs.Count; i++)
        {
            writer.Output.Add(i == 0 ? ",\"$pairs\":["u8 : ","u8);
            writer.Write(pairs[i].Key, Key);
            writer.Output.Add(',');
            writer.Write(pairs[i].Value, Value);
        }
        writer.Output.Add(']');
    }

    private void ReadPairs(StateReader reader, ref Utf8JsonReader json, ICollection<KeyValuePair<TKey, TValue>> pairs)
    {
        while (json.Read() && json.TokenType != JsonTokenType.EndArray)
        {
            TKey key = reader.ReadItem<TKey>(ref json, Key);
            if (key is null || !json.Read() || json.TokenType == JsonTokenType.EndArray)
                throw new InvalidDataException(
                    "A stored dictionary has a value without a key, or a key without a value.");
            Put(pairs, key, reader.ReadItem<TValue>(ref json, Value));
        }
    }
}
