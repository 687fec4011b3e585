using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Remembers the types of which a value was read without some of its stored data. Up to 0.6.0 such values could be
/// written, so they must still read. But a later write could erase that data, so the type is refused from then on.
/// Remembering only the object would miss its copies, which every struct and every <c>with</c> makes.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class JsonUnread
{
    private static readonly ConditionalWeakTable<Type, StrongBox<string?>> s_lostMembers = [];

    /// <summary>Makes a check that throws once a value of the type has been read only in part.</summary>
    public static Action CheckOf(Type type)
    {
        StrongBox<string?> lost = s_lostMembers.GetOrCreateValue(type);
        return () =>
        {
            if (Volatile.Read(ref lost.Value) is not { } member) return;
            throw new JsonLossException(
                "An earlier read in this process could not set this member, and dropped its stored value. Writes of "
                + $"{JsonLossException.NameOf(type)} are refused since then, because they could erase that value. Give "
                + "the member a setter, which may be private, and declare it as a class and not as an interface. Or "
                + "mark it with [JsonIgnore], which discards the value.", member);
        };
    }

    /// <summary>Makes a contract that is only used for reading notice stored data in a member that it cannot set.
    /// </summary>
    /// <param name="canCompare">Whether an object's member must give what was stored, if nothing is lost.</param>
    public static void Watch(JsonTypeInfo contract, JsonPropertyInfo member, string name, Func<object, bool> canCompare)
    {
        StrongBox<string?> lost = s_lostMembers.GetOrCreateValue(contract.Type);
        JsonNumberHandling? numbers = member.NumberHandling ?? contract.NumberHandling;
        var views = new Lazy<(JsonSerializerOptions, JsonSerializerOptions)>(() => (
            With(JsonContracts.Unchecked, member.CustomConverter, numbers),
            With(JsonContracts.DataOnly, member.CustomConverter, numbers)));
        ConditionalWeakTable<object, object> stored = [];
        JsonPropertyInfo raw = contract.CreateJsonPropertyInfo(typeof(JsonElement), member.Name);
        raw.Set = (owner, json) => stored.AddOrUpdate(owner, json!);
        contract.Properties[contract.Properties.IndexOf(member)] = raw;
        contract.OnDeserialized += owner =>
        {
            if (stored.Remove(owner, out object? json) && canCompare(owner)
                && !ReturnsStoredValue(member, owner, (JsonElement)json, views.Value))
                Volatile.Write(ref lost.Value, name);
        };
    }

    private static JsonSerializerOptions With(
        JsonSerializerOptions usual, JsonConverter? converter, JsonNumberHandling? numbers)
    {
        if (converter is null && numbers is null) return usual;
        var options = new JsonSerializerOptions(usual);
        options.NumberHandling |= numbers ?? default;
        if (converter is not null) options.Converters.Add(converter);
        return options;
    }

    private static bool ReturnsStoredValue(JsonPropertyInfo member, object owner, JsonElement stored,
        (JsonSerializerOptions Whole, JsonSerializerOptions Data) views)
    {
        if (stored.ValueKind == JsonValueKind.Null) return true;
        try
        {
            object? value = member.Get!(owner);
            // Only the value's own class tells which getters of an interface are computed.
            Type own = member.CustomConverter is null ? typeof(object) : member.PropertyType;
            return Agrees(stored, JsonSerializer.SerializeToElement(value, member.PropertyType, views.Whole),
                JsonSerializer.SerializeToElement(value, own, views.Data));
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // A getter such as `_sum / _count` fails without its data, but the other members must still read.
            return false;
        }
    }

    /// <summary>Whether a write would have every stored name, and the stored value wherever that is data.</summary>
    /// <param name="whole">What a write would store.</param>
    /// <param name="data">The same without computed getters.</param>
    private static bool Agrees(JsonElement stored, JsonElement whole, JsonElement data) =>
        (stored.ValueKind, whole.ValueKind, data.ValueKind) switch
        {
            (JsonValueKind.Object, JsonValueKind.Object, JsonValueKind.Object) => stored.EnumerateObject().All(old =>
                whole.TryGetProperty(old.Name, out JsonElement member)
                && (!data.TryGetProperty(old.Name, out JsonElement own) || Agrees(old.Value, member, own))),
            (JsonValueKind.Array, JsonValueKind.Array, JsonValueKind.Array) =>
                stored.GetArrayLength() == whole.GetArrayLength()
                && stored.EnumerateArray().Zip(whole.EnumerateArray(), data.EnumerateArray())
                    .All(item => Agrees(item.First, item.Second, item.Third)),
            _ => JsonElement.DeepEquals(stored, whole),
        };
}
