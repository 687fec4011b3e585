using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>
/// Serializes a <see cref="ControlMessage"/> with the names of its members. The reader skips unknown members, and the
/// writer leaves out those that have their default value.
/// </summary>
/// <remarks>A full report of 10,000 groups has 3.7 MB, and takes about 20 ms to write or read.</remarks>
internal static partial class ControlJson
{
    private static readonly JsonTypeInfo<ControlMessage> s_message =
        (JsonTypeInfo<ControlMessage>)MakeOptions().GetTypeInfo(typeof(ControlMessage));

    /// <summary>
    /// The first use compiles code for about 0.2 s. A host calls this on another thread, so that no node stalls.
    /// </summary>
    public static void Prepare() => Read(Write(new NodeReport(0, 0, default, "", false, [], [], [], [])));

    public static byte[] Write(ControlMessage message) => JsonSerializer.SerializeToUtf8Bytes(message, s_message);

    /// <returns>Null if the text is malformed, or is a message of an unknown kind.</returns>
    public static ControlMessage? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, s_message);
        }
        // The second is thrown for a record that names no kind, and the third for a malformed descriptor.
        catch (Exception failure) when (failure is JsonException or NotSupportedException or InvalidDataException)
        {
            return null;
        }
    }

    private static JsonSerializerOptions MakeOptions() => new()
    {
        TypeInfoResolver = Context.Default.WithAddedModifier(RefuseNulls),
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
        IgnoreReadOnlyProperties = true,
        RespectNullableAnnotations = true,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Converters =
        {
            new DescriptorConverter(),
            new NameConverter(),
            new IdConverter<GroupId>(
                number => number <= uint.MaxValue ? new((uint)number) : throw new JsonException("The id is too high."),
                id => id.Value),
            new IdConverter<ReplicaId>(number => new(number), id => id.Value),
            new IdConverter<MergeId>(number => new(number), id => id.Value),
            new IdConverter<Term>(number => new(number), term => term.Value),
        },
    };

    /// <summary>The serializer checks annotations neither for missing members nor for items of lists.</summary>
    private static void RefuseNulls(JsonTypeInfo type)
    {
        if (type.Kind == JsonTypeInfoKind.Enumerable)
        {
            type.OnDeserialized = static list =>
            {
                if (((IList)list).Contains(null)) throw new JsonException("A list holds null.");
            };
        }
        foreach (JsonPropertyInfo member in type.Properties)
        {
            member.IsRequired = member is { Set: not null, IsSetNullable: false }
                && (!member.PropertyType.IsValueType || member.PropertyType == typeof(NodeName));
        }
    }

    [JsonSerializable(typeof(ControlMessage))]
    [JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
    private sealed partial class Context : JsonSerializerContext;

    /// <summary>Writes a type that wraps a number as that number.</summary>
    private sealed class IdConverter<T>(Func<ulong, T> make, Func<T, ulong> numberOf) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            make(reader.GetUInt64());

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(numberOf(value));
    }

    private sealed class NameConverter : JsonConverter<NodeName>
    {
        public override NodeName Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString() is { Length: > 0 } name ? new(name) : throw new JsonException("A node has no name.");

        public override void Write(Utf8JsonWriter writer, NodeName value, JsonSerializerOptions options) =>
            writer.WriteStringValue(value.Value);
    }
}
