using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Orleans.Raft.Extensions;
using JsonConvert = Newtonsoft.Json.JsonConvert;

namespace Orleans.Raft.States;

internal enum ExactKind
{
    /// <summary>The whole value, in Orleans' binary format.</summary>
    Value,

    /// <summary>A collection's comparer and its keys, as an array of two in the binary format. Either may be
    /// null.</summary>
    Keys,

    /// <summary>The list is the same object as an earlier one.</summary>
    Same,

    /// <summary>A string with half a surrogate pair, which UTF-8 cannot hold, as UTF-16.</summary>
    Text,
}

/// <summary>What JSON loses of the value at <paramref name="Offset"/>.</summary>
/// <param name="SameAs">The offset of the earlier list.</param>
/// <param name="End">While the state is written: where a whole value ends.</param>
/// <param name="Ids">While the state is written: the <c>$id</c>s inside it, after the first and up to the last.</param>
internal sealed record ExactValue(ExactKind Kind, byte[] Data, int Offset, int SameAs = 0,
    int End = 0, (int After, int Last) Ids = default)
{
    /// <summary>The type of an enum, of which Orleans' binary format has only the number.</summary>
    public string? Enum { get; init; }

    /// <summary>The <see cref="BinaryShape"/> of a whole value.</summary>
    public byte[]? Shape { get; init; }

    /// <summary>Whether a read has found members in the <see cref="Shape"/> that this build lacks.</summary>
    public bool HasUnknown { get; init; }
}

/// <summary>An <see cref="ExactValue"/> as it is stored.</summary>
/// <param name="Data">Base64, or the path of the earlier list.</param>
/// <param name="IsUnused">Whether it is a copy that 0.5.0 to 0.7.0 have stored for a rollback. A read skips it.</param>
internal sealed record ExactEntry(
    string Path, uint Checksum, ExactKind Kind, string Data, bool IsUnused, string? Enum, string? Shape);

/// <summary>
/// The state's last member <c>"$exact":[["/Price",CHECKSUM,"Value","BASE64"]]</c>.
/// An entry applies only while the JSON at its path has that checksum.
/// </summary>
internal static class ExactValues
{
    /// <param name="json">A whole state, which is an object.</param>
    public static byte[] Append(byte[] json, IEnumerable<ExactValue> values)
    {
        Dictionary<int, string> paths = PathsOf(json);
        byte[] entries = Write(
            from value in values
            let data = value.Kind == ExactKind.Same ? paths[value.SameAs] : Convert.ToBase64String(value.Data)
            select new ExactEntry(
                paths[value.Offset], ExactChecksums.Of(json.AsSpan(value.Offset)), value.Kind, data,
                IsUnused: false, value.Enum, value.Shape is null ? null : Convert.ToBase64String(value.Shape)));
        return [.. json.AsSpan(..^1), .. paths.Count > 1 ? ","u8 : [], .. "\"$exact\":"u8, .. entries, (byte)'}'];
    }

    /// <param name="json">A whole state that has the member.</param>
    public static byte[] Replace(ReadOnlyMemory<byte> json, IEnumerable<ExactEntry> entries)
    {
        StoredValue old =
            StoredValue.Parse(json).Parts.Find(part => part is { Name: "$exact", Kind: JsonTokenType.StartArray })!;
        return [.. json.Span[..old.Start], .. Write(entries), .. json.Span[old.End..]];
    }

    /// <returns>The entries by the offsets of their values; null if there are none.</returns>
    /// <exception cref="InvalidDataException">An entry has an unknown form.</exception>
    public static Dictionary<int, ExactValue>? Find(ReadOnlySpan<byte> json)
    {
        if (EntriesOf(json) is not [_, ..] entries) return null;
        ILookup<string, int> offsets = PathsOf(json).ToLookup(place => place.Value, place => place.Key);
        Dictionary<int, ExactValue> found = [];
        foreach (ExactEntry entry in entries)
        {
            (string path, uint checksum, ExactKind kind, string data, bool isUnused, _, string? shape) = entry;
            foreach (int offset in offsets[path])
            {
                if (isUnused || ExactChecksums.Of(json[offset..]) != checksum) continue;
                found[offset] = kind == ExactKind.Same
                    ? new(kind, [], offset, offsets[data].FirstOrDefault(-1))
                    : new(kind, Convert.FromBase64String(data), offset)
                    {
                        Enum = entry.Enum,
                        Shape = shape is null ? null : Convert.FromBase64String(shape),
                    };
            }
        }
        return found;
    }

    /// <exception cref="InvalidDataException">An entry has an unknown form.</exception>
    public static ExactEntry[] EntriesOf(ReadOnlySpan<byte> json)
    {
        if (json.IndexOf("\"$exact\""u8) < 0) return [];
        Utf8JsonReader reader = StateReader.Open(json);
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            bool isExact = reader.ValueSpan.SequenceEqual("$exact"u8);
            reader.Read();
            if (isExact && reader.TokenType == JsonTokenType.StartArray)
                return [.. JsonElement.ParseValue(ref reader).EnumerateArray().Select(Parse)];
            reader.Skip();
        }
        return [];
    }

    public static Dictionary<int, string> PathsOf(ReadOnlySpan<byte> json)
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

    private static byte[] Write(IEnumerable<ExactEntry> entries) =>
        Encoding.UTF8.GetBytes($"[{string.Join(',', entries.Select(Write))}]");

    private static string Write(ExactEntry entry) =>
        $"[{JsonConvert.ToString(entry.Path)},{entry.Checksum},\"{entry.Kind}\",{JsonConvert.ToString(entry.Data)}"
        + (entry.Enum is not null ? $",\"Enum\",{JsonConvert.ToString(entry.Enum)}]"
            : entry.Shape is not null ? $",\"Shape\",\"{entry.Shape}\"]"
            : entry.Kind == ExactKind.Text ? ",\"0.6.0\"]"
            : "]");

    private static ExactEntry Parse(JsonElement entry)
    {
        try
        {
            (ExactKind kind, string data) = (Enum.Parse<ExactKind>(entry[2].GetString()!), entry[3].GetString()!);
            return entry[0].GetString() is { } path && data is not null
                && (kind == ExactKind.Same || Base64.IsValid(data)) && Base64.IsValid(Extra("Shape"))
                ? new(path, entry[1].GetUInt32(), kind, data,
                    IsUnused: entry.GetArrayLength() == 5 && kind != ExactKind.Text,
                    Extra("Enum"), Extra("Shape"))
                : throw new FormatException();
        }
        catch (Exception failure) when (
            failure is InvalidOperationException or FormatException or ArgumentException or IndexOutOfRangeException)
        {
            throw new InvalidDataException("The state's member '$exact' has an unknown form. A newer version wrote "
                + "it, or it was changed by hand.", failure);
        }

        string? Extra(string name) =>
            entry.GetArrayLength() == 6 && entry[4].ValueEquals(name) ? entry[5].GetString() : null;
    }
}
