using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;

namespace Orleans.Raft.Extensions;

/// <summary>The checksums that tie the entries of a state's member <c>$exact</c> to the values of its JSON.</summary>
internal static class ExactChecksums
{
    private const int MaxDepth = 4096;

    /// <summary>White space does not count, because an editor may indent the state. Nor does <c>$exact</c> itself.
    /// </summary>
    /// <param name="json">Begins with the value.</param>
    public static uint Of(ReadOnlySpan<byte> json, bool countsIds = true)
    {
        var reader = new Utf8JsonReader(json,
            new() { MaxDepth = MaxDepth, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        uint sum = 0;
        for (bool isInside = true; isInside && reader.Read();)
        {
            if (reader.TokenType == JsonTokenType.PropertyName && (reader.ValueSpan.SequenceEqual("$exact"u8)
                ? reader.CurrentDepth == 1
                : !countsIds && reader.ValueSpan.SequenceEqual("$id"u8)))
            {
                reader.Skip();
                continue;
            }
            sum = BitOperations.Crc32C(sum, (byte)reader.TokenType);
            foreach (byte next in reader.ValueSpan) sum = BitOperations.Crc32C(sum, next);
            isInside = reader.CurrentDepth > 0
                || reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        }
        return sum;
    }

    /// <summary>Finds an entry that an edit may have parted from its value. Without the class it cannot be carried over,
    /// so the state's member that holds the value must be unchanged. So must the one in which a shared list first
    /// occurs.</summary>
    /// <returns>The entry's path; null if there is none.</returns>
    public static string? FindAffected(ReadOnlyMemory<byte> stored, ReadOnlyMemory<byte> edited)
    {
        (JsonElement before, JsonElement after) = (Parse(stored), Parse(edited));
        JsonElement[] known = [.. EntriesOf(before)];
        foreach (JsonElement entry in EntriesOf(after))
        {
            string[] path = $"{entry[0]}".Split('/')[1..];
            string[]? first =
                entry.GetArrayLength() > 3 && $"{entry[2]}" == "Same" ? $"{entry[3]}".Split('/')[1..] : null;
            bool isSafe = !known.Any(one => JsonElement.DeepEquals(one, entry))
                ? SumAt(after, path) == $"{entry[1]}"
                    && (first is null || Repeats(path.Aggregate(after, PartOf), first.Aggregate(after, PartOf)))
                // An entry that did not fit the stored state had no effect there.
                : (SumAt(before, path) is { } sum && sum != $"{entry[1]}")
                    || (IsUnchanged(path) && (first is null || IsUnchanged(first)));
            if (!isSafe) return $"{entry[0]}";
        }
        return null;

        bool IsUnchanged(string[] path) =>
            SumAt(before, path.Take(1)) is { } member && member == SumAt(after, path.Take(1));
    }

    /// <summary>Whether a shared list is written as its first occurrence is, apart from references to its objects.
    /// </summary>
    public static bool Repeats(ReadOnlyMemory<byte> list, ReadOnlyMemory<byte> first) =>
        Repeats(Parse(list), Parse(first));

    private static bool Repeats(JsonElement list, JsonElement first)
    {
        Stack<(JsonElement, JsonElement)> open = new([(list, first)]);
        while (open.TryPop(out (JsonElement, JsonElement) next))
        {
            (JsonElement copy, JsonElement original) = next;
            // A list that contains itself has only this mark inside.
            if (TextOf(copy, "$type") == "\"$same\"") continue;
            if (copy.ValueKind != original.ValueKind) return false;
            if (TextOf(copy, "$ref") is { } id)
            {
                if (id != TextOf(original, "$id") && id != TextOf(original, "$ref")) return false;
            }
            else if (copy.ValueKind is JsonValueKind.Object or JsonValueKind.Array)
            {
                (JsonElement[] parts, JsonElement[] originals) = (PartsOf(copy), PartsOf(original));
                if (parts.Length != originals.Length) return false;
                foreach ((JsonElement, JsonElement) pair in parts.Zip(originals)) open.Push(pair);
            }
            else if (copy.ValueKind == JsonValueKind.Undefined || copy.GetRawText() != original.GetRawText())
                return false;
        }
        return true;

        static string? TextOf(JsonElement value, string name) =>
            PartOf(value, name) is { ValueKind: JsonValueKind.String } text ? text.GetRawText() : null;

        static JsonElement[] PartsOf(JsonElement value) => value.ValueKind == JsonValueKind.Array
            ? [.. value.EnumerateArray()]
            : [.. value.EnumerateObject().Where(member => !member.NameEquals("$id")).Select(member => member.Value)];
    }

    private static JsonElement Parse(ReadOnlyMemory<byte> state) => JsonText.IsJson(state.Span, MaxDepth)
        ? JsonElement.Parse(state.Span, new() { MaxDepth = MaxDepth })
        : default;

    private static IEnumerable<JsonElement> EntriesOf(JsonElement state) =>
        PartOf(state, "$exact") is { ValueKind: JsonValueKind.Array } entries
            ? entries.EnumerateArray().Where(one => one.ValueKind == JsonValueKind.Array && one.GetArrayLength() > 1)
            : [];

    private static string? SumAt(JsonElement state, IEnumerable<string> path) =>
        path.Aggregate(state, PartOf) is { ValueKind: not JsonValueKind.Undefined } value
            ? Of(Encoding.UTF8.GetBytes(value.GetRawText())).ToString(CultureInfo.InvariantCulture)
            : null;

    private static JsonElement PartOf(JsonElement value, string step) => value.ValueKind switch
    {
        JsonValueKind.Object when value.TryGetProperty(step, out JsonElement member) => member,
        JsonValueKind.Array when int.TryParse(step, CultureInfo.InvariantCulture, out int index) =>
            value.EnumerateArray().ElementAtOrDefault(index),
        _ => default,
    };
}
