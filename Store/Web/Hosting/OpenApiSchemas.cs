using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.Web;

/// <summary>Describes classes in the part of JSON Schema that generators of clients understand.</summary>
/// <remarks>
/// .NET's own exporter nests classes without names, gives numbers no width, and lists defaults, which make
/// openapi-typescript require a member.
/// </remarks>
internal sealed class OpenApiSchemas
{
    private readonly Dictionary<Type, string> _names = [];

    /// <summary>Each class that has been described, under its name.</summary>
    public JsonObject Components { get; } = [];

    public JsonObject Of(Type type)
    {
        JsonTypeInfo shape = Wire.Json.GetTypeInfo(type);
        return shape.Kind switch
        {
            JsonTypeInfoKind.Object => new JsonObject { ["$ref"] = $"#/components/schemas/{Add(shape)}" },
            JsonTypeInfoKind.Enumerable => new JsonObject { ["type"] = "array", ["items"] = Of(shape.ElementType!) },
            _ => OfValue(shape),
        };
    }

    /// <remarks>An optional number must allow null. Otherwise a client in C# sends 0 for it.</remarks>
    private static JsonObject OfValue(JsonTypeInfo shape)
    {
        var schema = (JsonObject)shape.GetJsonSchemaAsNode(
            new JsonSchemaExporterOptions { TreatNullObliviousAsNonNullable = true });
        string? format = Type.GetTypeCode(Nullable.GetUnderlyingType(shape.Type) ?? shape.Type) switch
        {
            TypeCode.Int32 => "int32",
            TypeCode.Int64 or TypeCode.UInt32 or TypeCode.UInt64 => "int64",
            TypeCode.Double => "double",
            _ => null,
        };
        if (format is not null) schema["format"] = format;
        return schema;
    }

    private static string NameOf(Type type) =>
        type.Name.Split('`')[0] + string.Concat(type.GenericTypeArguments.Select(NameOf));

    private string Add(JsonTypeInfo shape)
    {
        if (_names.TryGetValue(shape.Type, out string? known)) return known;
        string name = _names[shape.Type] = NameOf(shape.Type);
        var schema = new JsonObject
        {
            ["type"] = "object",
            ["properties"] = new JsonObject(shape.Properties.Select(
                member => KeyValuePair.Create(member.Name, (JsonNode?)Of(member.PropertyType)))),
        };
        // A member that is null is left out of an answer.
        JsonNode[] required = [.. shape.Properties.Where(member => member is { IsRequired: true, IsGetNullable: false })
            .Select(member => JsonValue.Create(member.Name))];
        if (required.Length > 0) schema["required"] = new JsonArray(required);
        // A request with an unknown member is refused, but a later version may add members to an answer.
        if (name.EndsWith("Body", StringComparison.Ordinal)) schema["additionalProperties"] = false;
        Components.Add(name, schema);
        return name;
    }
}
