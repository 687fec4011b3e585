using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Orleans.Raft.KeyValue;

/// <summary>
/// The serializer's options for calls that bring none. They change each type's contract once, as
/// <see cref="JsonClass"/> and <see cref="JsonCollection"/> decide. The JSON stays plain, without type names, so that
/// any program can read it.
/// </summary>
[RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
internal static class JsonContracts
{
    /// <summary>System.Text.Json's own view of a type, with its public fields.</summary>
    public static readonly JsonSerializerOptions Original = Create(modify: null);

    /// <summary>Writes every value, and reads names only in their exact case.</summary>
    public static readonly JsonSerializerOptions ExactCase = Create(Complete);

    /// <summary>Reads only the members with a public setter or a constructor's parameter, as 0.6.0 did.</summary>
    public static readonly JsonSerializerOptions PublicSetters = Create(modify: null, options =>
    {
        options.PropertyNameCaseInsensitive = true;
        options.Converters.Add(new EnumNames());
    });

    private static readonly JsonSerializerOptions s_exactCase =
        Create(Complete, options => options.Converters.Add(new EnumNames()));

    private static readonly JsonSerializerOptions s_anyCase = Create(CompleteForAnyCase, options =>
    {
        options.PropertyNameCaseInsensitive = true;
        options.Converters.Add(new EnumNames());
    });

    private static readonly ConditionalWeakTable<Type, JsonSerializerOptions> s_reading = [];

    /// <summary>Names match in any case, because <c>{"id":7}</c> would otherwise read as an empty object.</summary>
    public static JsonSerializerOptions ForReading(Type type) => s_reading.GetValue(type, static type =>
    {
        if (HoldsNodes(type)) return s_exactCase;
        try
        {
            return s_anyCase.GetTypeInfo(type).Options;
        }
        catch (InvalidOperationException)
        {
            // Two members differ only in case. If the type has another problem, the serializer reports it.
            return s_exactCase;
        }
    });

    /// <summary>A type's unchanged contract. This resolves no other type, so a modifier may call it.</summary>
    public static JsonTypeInfo Describe(Type type) =>
        Original.TypeInfoResolver!.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type, Original)!;

    /// <summary>Whether the serializer can create a value of a type, and the items of a collection.</summary>
    public static bool CanCreate(Type type)
    {
        // A collection can be its own item.
        for (var seen = new HashSet<Type>(); seen.Add(type);)
        {
            JsonTypeInfo contract = Describe(type);
            if (contract.Kind == JsonTypeInfoKind.None || contract.PolymorphismOptions is not null) return true;
            if (contract.Kind == JsonTypeInfoKind.Object) return JsonClass.CanCreate(contract);
            if (JsonCollection.ReadEmpty(contract) is null) return false;
            type = contract.ElementType!;
        }
        return true;
    }

    /// <summary>Makes a member's value go through <see cref="ExactCase"/>.</summary>
    private static void Exempt(JsonPropertyInfo member)
    {
        if (member is not { CustomConverter: null, NumberHandling: null, IsExtensionData: false }) return;
        Type converter = typeof(ExactCaseConverter<>).MakeGenericType(member.PropertyType);
        member.CustomConverter = (JsonConverter)Activator.CreateInstance(converter)!;
    }

    private static JsonSerializerOptions Create(Action<JsonTypeInfo>? modify, Action<JsonSerializerOptions>? set = null)
    {
        var resolver = new DefaultJsonTypeInfoResolver();
        if (modify is not null) resolver.Modifiers.Add(modify);
        var options = new JsonSerializerOptions
        {
            IncludeFields = true,
            NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
            TypeInfoResolver = resolver,
        };
        set?.Invoke(options);
        options.MakeReadOnly();
        return options;
    }

    public static bool IsAnonymous(Type type) =>
        type.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false)
        && type.Name.Contains("AnonymousType", StringComparison.Ordinal);

    // A nullable struct has the kind of its struct, but that has a contract of its own.
    private static bool IsClass(JsonTypeInfo type) =>
        type.Kind == JsonTypeInfoKind.Object && Nullable.GetUnderlyingType(type.Type) is null;

    private static bool IsCollection(JsonTypeInfo type) =>
        type.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary
        && Nullable.GetUnderlyingType(type.Type) is null;

    /// <summary>A JsonNode keeps whatever names it finds, even two that differ only in case.</summary>
    private static bool HoldsNodes(Type type) => type.IsAssignableTo(typeof(JsonNode))
        || (type.IsArray && HoldsNodes(type.GetElementType()!))
        || (type.IsAssignableTo(typeof(System.Collections.IEnumerable)) && type.GenericTypeArguments.Any(HoldsNodes));

    private static void Complete(JsonTypeInfo type)
    {
        if (IsClass(type)) new JsonClass(type).CompleteReading();
        else if (IsCollection(type)) JsonCollection.CompleteReading(type);
    }

    private static void CompleteForAnyCase(JsonTypeInfo type)
    {
        Complete(type);
        foreach (JsonPropertyInfo member in type.Properties)
        {
            if (HoldsNodes(member.PropertyType) && member.ObjectCreationHandling is null) Exempt(member);
        }
    }

    /// <summary>Reads enums by name too, as people write them. An enum's own converter keeps its place.</summary>
    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    private sealed class EnumNames : JsonConverterFactory
    {
        public override bool CanConvert(Type type) =>
            type.IsEnum && !type.IsDefined(typeof(JsonConverterAttribute), inherit: false);

        public override JsonConverter CreateConverter(Type type, JsonSerializerOptions options) =>
            new JsonStringEnumConverter().CreateConverter(type, options);
    }

    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    private sealed class ExactCaseConverter<T> : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<T>(ref reader, ExactCase);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, ExactCase);
    }
}
