using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Parses a view's JSON values. People edit such values by hand, and a misspelt member would leave the real one at its
/// default. Other unknown members are ignored, because a newer build of the application may have written them.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class ViewJson
{
    /// <summary>A name of this length may have two mistakes, and a shorter one only one.</summary>
    private const int LongName = 8;

    /// <summary>In a shorter name, one mistake makes another word, as with X and Y.</summary>
    private const int ShortestName = 3;

    /// <exception cref="JsonException">The value does not fit the type, or has a misspelt member.</exception>
    public static T Parse<T>(KeyValueEntry row, JsonSerializerOptions? json)
    {
        if (json is not null) return row.AsJson<T>(json)!;
        T value = JsonValues.ReadWithoutOptions<T>(row.Value.Span, out JsonSerializerOptions used)!;
        using var document = JsonDocument.Parse(row.Value);
        Check(document.RootElement, typeof(T), used);
        return value;
    }

    private static void Check(JsonElement value, Type type, JsonSerializerOptions options)
    {
        if (value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)) return;
        JsonTypeInfo contract = options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        switch (contract.Kind, value.ValueKind)
        {
            case (JsonTypeInfoKind.Enumerable, JsonValueKind.Array):
                foreach (JsonElement item in value.EnumerateArray()) Check(item, contract.ElementType!, options);
                break;
            case (JsonTypeInfoKind.Dictionary, JsonValueKind.Object):
                foreach (JsonProperty pair in value.EnumerateObject())
                    Check(pair.Value, contract.ElementType!, options);
                break;
            case (JsonTypeInfoKind.Object, JsonValueKind.Object):
                CheckMembers(value, DerivedContract(value, contract) ?? contract);
                break;
        }
    }

    private static JsonTypeInfo? DerivedContract(JsonElement value, JsonTypeInfo contract) =>
        contract.PolymorphismOptions is { } family
        && value.TryGetProperty(family.TypeDiscriminatorPropertyName, out JsonElement name)
        && family.DerivedTypes.FirstOrDefault(one => $"{one.TypeDiscriminator}" == $"{name}").DerivedType is { } derived
            ? contract.Options.GetTypeInfo(derived)
            : null;

    private static void CheckMembers(JsonElement value, JsonTypeInfo contract)
    {
        if (contract.Properties.Any(member => member.IsExtensionData)) return;
        StringComparer names =
            contract.Options.PropertyNameCaseInsensitive ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;
        List<JsonPropertyInfo> absent = [.. contract.Properties.Where(IsRead)];
        List<string> unknown = [];
        foreach (JsonProperty given in value.EnumerateObject())
        {
            JsonPropertyInfo? member = contract.Properties.FirstOrDefault(one => names.Equals(one.Name, given.Name));
            if (member is null) unknown.Add(given.Name);
            else if (absent.Remove(member) && member.CustomConverter is null)
                Check(given.Value, member.PropertyType, contract.Options);
        }
        // If the class knows none of the stored members, the object would be empty. So it is probably the wrong class.
        bool isAllUnknown = unknown.Count == value.GetPropertyCount();
        foreach (string name in unknown.Where(name => !name.StartsWith('$')))
        {
            JsonPropertyInfo? meant = absent.Find(member => Resembles(name, member.Name));
            if (isAllUnknown) meant ??= absent.FirstOrDefault();
            if (meant is not null)
                throw new JsonException($"{JsonShape.NameOf(contract.Type)} has no member {ViewSource.Quote(name)}, "
                    + $"and the value lacks \"{meant.Name}\". Correct the name, or give both members.");
        }
    }

    private static bool IsRead(JsonPropertyInfo member) =>
        member.Set is not null || member.AssociatedParameter is not null;

    /// <summary>Whether a name differs from a member's only in case, separators and typing mistakes.</summary>
    private static bool Resembles(string given, string member)
    {
        (given, member) = (Simplify(given), Simplify(member));
        // Names such as Line1 and Line2 are both meant.
        if (!given.Where(char.IsDigit).SequenceEqual(member.Where(char.IsDigit))) return false;
        int mistakes = member.Length < ShortestName ? 0 : member.Length < LongName ? 1 : 2;
        // Names such as MinCount and MaxCount differ in two letters, so only one mistake may be a wrong letter.
        return IsWithin(given, member, mistakes, mayReplace: true);

        static string Simplify(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();
    }

    /// <summary>A mistake is a letter that is missing, added, wrong, or swapped with the next one.</summary>
    private static bool IsWithin(ReadOnlySpan<char> one, ReadOnlySpan<char> other, int mistakes, bool mayReplace)
    {
        int common = one.CommonPrefixLength(other);
        one = one[common..];
        other = other[common..];
        if (one.IsEmpty || other.IsEmpty) return one.Length + other.Length <= mistakes;
        if (mistakes-- == 0) return false;
        bool isSwap = one.Length > 1 && other.Length > 1 && one[0] == other[1] && one[1] == other[0];
        return (isSwap && IsWithin(one[2..], other[2..], mistakes, mayReplace))
            || (mayReplace && IsWithin(one[1..], other[1..], mistakes, mayReplace: false))
            || IsWithin(one[1..], other, mistakes, mayReplace)
            || IsWithin(one, other[1..], mistakes, mayReplace);
    }
}
