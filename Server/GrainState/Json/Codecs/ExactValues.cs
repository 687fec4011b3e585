using System.Numerics;
using System.Text.Json;

namespace Orleans.Raft.Server;

internal enum ExactKind
{
    /// <summary>The whole value, in Orleans' binary format.</summary>
    Value,

    /// <summary>A collection's comparer and its keys, as an array of two in the binary format. Either may be
    /// null.</summary>
    Keys,

    /// <summary>The list is the same object as an earlier one.</summary>
    Same,
}

/// <summary>What JSON loses of the value at <paramref name="Offset"/>.</summary>
/// <param name="SameAs">The offset of the earlier list.</param>
/// <param name="End">While the state is written: where a whole value ends.</param>
/// <param name="Ids">While the state is written: the <c>$id</c>s inside it, after the first and up to the last.</param>
/// <param name="IsForRollback">Whether only 0.4.0 reads the entry.</param>
internal sealed record ExactValue(ExactKind Kind, byte[] Data, int Offset, int SameAs,
    int End = 0, (int After, int Last) Ids = default, bool IsForRollback = false);

/// <summary>
/// The state's last member <c>"$exact":[["/Price",CHECKSUM,"Value","BASE64"]]</c>, which version 0.3.0 ignores.
/// An entry applies only while the JSON at its path has that checksum, so an edit by hand wins. One with a fifth
/// item is only for 0.4.0.
/// </summary>
internal static class ExactValues
{
    /// <param name="output">A whole state, which is an object.</param>
    public static void Append(JsonOutput output, List<ExactValue> values)
    {
        byte[] json = output.Written.ToArray();
        Dictionary<int, string> paths = PathsOf(json);
        output.Length--;
        output.Add(",\"$exact\":"u8);
        foreach ((int index, ExactValue value) in values.Index())
        {
            output.Add(index == 0 ? "[["u8 : ",["u8);
            output.AddString(paths[value.Offset]);
            output.Add(',');
            output.AddFormatted(ChecksumAt(json, value.Offset));
            output.Add(',');
            output.AddString($"{value.Kind}");
            output.Add(',');
            if (value.Kind == ExactKind.Same) output.AddString(paths[value.SameAs]);
            else output.AddBase64(value.Data);
            output.Add(value.IsForRollback ? ",\"0.4.0\"]"u8 : "]"u8);
        }
        output.Add("]}"u8);
    }

    /// <returns>The entries by the offsets of their values; null if there are none.</returns>
    /// <exception cref="InvalidDataException">An entry has an unknown form.</exception>
    public static Dictionary<int, ExactValue>? Find(ReadOnlySpan<byte> json)
    {
        if (json.IndexOf("\"$exact\""u8) < 0) return null;
        Utf8JsonReader reader = StateReader.Open(json);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isExact = reader.ValueSpan.SequenceEqual("$exact"u8);
            reader.Read();
            if (isExact && reader.TokenType == JsonTokenType.StartArray)
                return Match(json, JsonElement.ParseValue(ref reader));
            reader.Skip();
        }
        return null;
    }

    private static Dictionary<int, ExactValue> Match(ReadOnlySpan<byte> json, JsonElement entries)
    {
        ILookup<string, int> offsets = PathsOf(json).ToLookup(place => place.Value, place => place.Key);
        Dictionary<int, ExactValue> found = [];
        try
        {
            foreach (JsonElement entry in entries.EnumerateArray().Where(entry => entry.GetArrayLength() != 5))
            {
                var kind = Enum.Parse<ExactKind>(entry[2].GetString()!);
                foreach (int offset in offsets[entry[0].GetString()!])
                {
                    if (ChecksumAt(json, offset) != entry[1].GetUInt32()) continue;
                    found[offset] = kind == ExactKind.Same
                        ? new(kind, [], offset, offsets[entry[3].GetString()!].FirstOrDefault(-1))
                        : new(kind, entry[3].GetBytesFromBase64(), offset, 0);
                }
            }
        }
        catch (Exception failure) when (
            failure is InvalidOperationException or FormatException or ArgumentException or IndexOutOfRangeException)
        {
            throw new InvalidDataException("The state's member '$exact' has an unknown form. A newer version wrote "
                + "it, or it was changed by hand.", failure);
        }
        return found;
    }

    /// <summary>White space does not count, because an editor may indent the state. Nor does <c>$exact</c> itself.
    /// </summary>
    private static uint ChecksumAt(ReadOnlySpan<byte> json, int offset)
    {
        Utf8JsonReader reader = StateReader.Open(json[offset..]);
        uint sum = 0;
        do
        {
            if (reader is { TokenType: JsonTokenType.PropertyName, CurrentDepth: 1 } && reader.ValueSpan.SequenceEqual("$exact"u8))
            {
                reader.Skip();
                continue;
            }
            sum = BitOperations.Crc32C(sum, (byte)reader.TokenType);
            foreach (byte next in reader.ValueSpan) sum = BitOperations.Crc32C(sum, next);
        }
        while ((reader.CurrentDepth > 0 || reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
            && reader.Read());
        return sum;
    }

    private static Dictionary<int, string> PathsOf(ReadOnlySpan<byte> json)
    {
        Dictionary<int, string> paths = new() { [json.Length - json.TrimStart(" \t\r\n"u8).Length] = "" };
        Stack<(string Path, int Count)> outer = [];
        (string path, int count, string? name) = ("", 0, null);
        Utf8JsonReader reader = StateReader.Open(json);
        while (reader.Read() && reader.CurrentDepth > 0)
        {
            if (reader.TokenType == JsonTokenType.PropertyName) name = StateReader.TextOf(ref reader);
            else if (reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray) (path, count) = outer.Pop();
            else
            {
                string own = name is null ? $"{path}/{count++}" : $"{path}/{name}";
                (paths[(int)reader.TokenStartIndex], name) = (own, null);
                if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray)) continue;
                outer.Push((path, count));
                (path, count) = (own, 0);
            }
        }
        return paths;
    }
}
