using System.Reflection;
using System.Runtime.Serialization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Microsoft.Extensions.Options;
using Orleans.Raft.Extensions;
using Orleans.Serialization;

namespace Orleans.Raft.States;

/// <summary>Tells the states of Orleans' System.Text.Json serializer from those of the default JSON.</summary>
internal sealed class SystemTextJsonStates(Late<IOptions<OrleansJsonSerializerOptions>> defaultOptions,
    Late<IOptions<SystemTextJsonGrainStorageSerializerOptions>> textOptions)
{
    /// <summary>The default JSON begins with a class and its assembly. System.Text.Json's <c>$type</c> has no assembly.</summary>
    public static bool IsDefaultJson(ReadOnlySpan<byte> stored)
    {
        ReadOnlySpan<byte> id = "{\"$id\":\"1\","u8, type = "\"$type\":\""u8;
        if (stored is not [(byte)'{', ..]) return false;
        stored = stored[(stored.StartsWith(id) ? id.Length : 1)..];
        if (!stored.StartsWith(type) || stored[type.Length..].IndexOf((byte)'"') is not (> 0 and var length)) return false;
        ReadOnlySpan<byte> name = stored.Slice(type.Length, length);
        return name[0] == '$' || name.Contains((byte)',');
    }

    /// <summary>Refuses a state that has a member under a name that only System.Text.Json gives it.</summary>
    /// <exception cref="InvalidDataException">The default JSON would drop that member.</exception>
    public void RequireUsualNames(ReadOnlyMemory<byte> stored, Type state)
    {
        if (stored.Span is not [(byte)'{' or (byte)'[', ..] || IsDefaultJson(stored.Span)
            // Without the names of classes, this silo's own states look the same.
            || !defaultOptions.Value.Value.JsonSerializerSettings
                .TypeNameHandling.HasFlag(Newtonsoft.Json.TypeNameHandling.Objects)) return;
        if (FindRenamed(stored, state) is not { } name) return;
        throw new InvalidDataException($"This {state} was written by System.Text.Json, and the default JSON would drop its "
            + $"'{name}'. Call UseSystemTextJsonGrainStorageSerializer, or name that serializer with FormerSerializerOf.");
    }

    private string? FindRenamed(ReadOnlyMemory<byte> stored, Type state)
    {
        JsonSerializerOptions options = textOptions.Value.Value.JsonSerializerOptions;
        options.MakeReadOnly(populateMissingResolver: true);
        try
        {
            using var json = JsonDocument.Parse(stored, new JsonDocumentOptions { MaxDepth = options.MaxDepth });
            return FindRenamed(json.RootElement, state, options);
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException or NotSupportedException)
        {
            // System.Text.Json cannot handle this text or class, so it has not written the state.
            return null;
        }
    }

    private static string? FindRenamed(JsonElement value, Type type, JsonSerializerOptions options)
    {
        JsonTypeInfo info = options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        IEnumerable<string?> names = (info.Kind, value.ValueKind) switch
        {
            (JsonTypeInfoKind.Enumerable, JsonValueKind.Array) =>
                value.EnumerateArray().Select(item => FindRenamed(item, info.ElementType!, options)),
            (JsonTypeInfoKind.Dictionary, JsonValueKind.Object) =>
                value.EnumerateObject().Select(item => FindRenamed(item.Value, info.ElementType!, options)),
            (JsonTypeInfoKind.Object, JsonValueKind.Object) => info.Properties.Select(member =>
                !value.TryGetProperty(member.Name, out JsonElement inner) ? null
                : IsRenamed(member) ? member.Name
                : FindRenamed(inner, member.PropertyType, options)),
            _ => [],
        };
        return names.FirstOrDefault(name => name is not null);
    }

    private static bool IsRenamed(JsonPropertyInfo property) => property.AttributeProvider is MemberInfo member
        && !property.Name.Equals(member.GetCustomAttribute<Newtonsoft.Json.JsonPropertyAttribute>()?.PropertyName
            ?? member.GetCustomAttribute<DataMemberAttribute>()?.Name ?? member.Name, StringComparison.OrdinalIgnoreCase);
}
