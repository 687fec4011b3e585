using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// Converts objects to and from JSON. System.Text.Json's own defaults would read <c>{"id":7}</c> as an empty object, and
/// store a tuple as <c>{}</c>. So names match in any case here, and a type without properties is stored by its fields.
/// </summary>
/// <remarks>Grains.Interfaces compiles this class too.</remarks>
internal static class JsonValues
{
    private static readonly JsonSerializerOptions s_writing = new()
    {
        IncludeFields = true,
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { DropFieldsBesideProperties } },
    };

    private static readonly JsonSerializerOptions s_tolerant = new(s_writing) { PropertyNameCaseInsensitive = true };

    public static byte[] Write<T>(T value, JsonSerializerOptions? json) =>
        JsonSerializer.SerializeToUtf8Bytes(value, json ?? (OptionsOf<T>.Value is null ? null : s_writing));

    public static T? Read<T>(ReadOnlySpan<byte> value, JsonSerializerOptions? json) =>
        JsonSerializer.Deserialize<T>(value, json ?? OptionsOf<T>.Value);

    private static void DropFieldsBesideProperties(JsonTypeInfo type)
    {
        JsonPropertyInfo[] fields = [.. type.Properties.Where(member =>
            member.AttributeProvider is FieldInfo field && !field.IsDefined(typeof(JsonIncludeAttribute)))];
        if (fields.Length == type.Properties.Count) return;
        foreach (JsonPropertyInfo field in fields) type.Properties.Remove(field);
    }

    private static JsonSerializerOptions? Choose(Type type)
    {
        // These keep whatever names they find.
        if (type.IsAssignableTo(typeof(JsonNode))) return null;
        s_tolerant.MakeReadOnly();
        try
        {
            return s_tolerant.GetTypeInfo(type).Options;
        }
        catch (InvalidOperationException)
        {
            // Two members differ only in case. If the type has another problem, the serializer reports it.
            return null;
        }
    }

    private static class OptionsOf<T>
    {
        public static readonly JsonSerializerOptions? Value = Choose(typeof(T));
    }
}
