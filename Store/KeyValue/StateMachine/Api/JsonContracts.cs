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

    /// <summary>Writes anything, and reads names only in their exact case.</summary>
    public static readonly JsonSerializerOptions Unchecked = Create(Complete);

    /// <summary>Throws a <see cref="JsonLossException"/> when it writes something that would not read back.</summary>
    public static readonly JsonSerializerOptions Checked = Create(AddChecks, options =>
    {
        options.Converters.Add(new JsonWholeText());
        options.Converters.Add(new JsonWholeText.OneChar());
    });

    /// <summary>Leaves out computed getters, for comparisons.</summary>
    public static readonly JsonSerializerOptions DataOnly = Create(type =>
    {
        if (IsClass(type)) new JsonClass(type).RemoveComputedGetters();
    });

    /// <summary>Reads only the members with a public setter or a constructor's parameter, as 0.6.0 did.</summary>
    public static readonly JsonSerializerOptions PublicSetters = Create(type =>
    {
        if (IsClass(type)) new JsonClass(type).WatchUnreadMembers();
    }, options => options.PropertyNameCaseInsensitive = true);

    private static readonly JsonSerializerOptions s_anyCase =
        Create(CompleteForAnyCase, options => options.PropertyNameCaseInsensitive = true);

    private static readonly JsonSerializerOptions s_exactCase = Create(CompleteAndWatch);

    private static readonly ConditionalWeakTable<Type, JsonSerializerOptions> s_reading = [];

    private static readonly ConditionalWeakTable<Type, StrongBox<bool>> s_isPlain = [];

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

    /// <summary>A value that is declared as <c>object</c> reads back as a JsonElement. This refuses it if it has a
    /// class with members, which the reader could not know.</summary>
    public static void RequirePlain(object? value)
    {
        if (value is null || s_isPlain.GetValue(value.GetType(), static type => new(IsPlain(type))).Value) return;
        throw new JsonLossException($"A {JsonLossException.NameOf(value.GetType())} that is declared as object reads "
            + "back as a JsonElement. Declare its type, or use a JsonElement or JsonNode.");
    }

    /// <summary>Makes a member's value go through <see cref="Unchecked"/>.</summary>
    public static void Exempt(JsonPropertyInfo member)
    {
        if (member is not { CustomConverter: null, NumberHandling: null, IsExtensionData: false }) return;
        Type converter = typeof(UncheckedConverter<>).MakeGenericType(member.PropertyType);
        member.CustomConverter = (JsonConverter)Activator.CreateInstance(converter)!;
    }

    /// <summary>Writes a member's collection as the interface that <see cref="JsonCollection.Widen"/> finds.</summary>
    public static void WriteWidened(JsonPropertyInfo member) => member.CustomConverter =
        (JsonConverter)Activator.CreateInstance(typeof(WideningConverter<>).MakeGenericType(member.PropertyType))!;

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

    /// <summary>Whether a type is a single value such as a number, an anonymous one, or a collection of such. Items and
    /// members that are declared as <c>object</c> are checked when they are written.</summary>
    private static bool IsPlain(Type type) => Describe(type) switch
    {
        { Kind: JsonTypeInfoKind.None } => true,
        { Kind: JsonTypeInfoKind.Object } => IsAnonymous(type),
        var collection => (type.IsArray || JsonFields.IsOfDotNet(type)) && IsPlain(collection.ElementType!),
    };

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

    private static void CompleteAndWatch(JsonTypeInfo type)
    {
        if (IsClass(type))
        {
            var members = new JsonClass(type);
            members.CompleteReading();
            members.WatchUnreadMembers();
        }
        else Complete(type);
    }

    private static void CompleteForAnyCase(JsonTypeInfo type)
    {
        CompleteAndWatch(type);
        foreach (JsonPropertyInfo member in type.Properties)
        {
            if (HoldsNodes(member.PropertyType) && member.ObjectCreationHandling is null) Exempt(member);
        }
    }

    private static void AddChecks(JsonTypeInfo type)
    {
        if (type.PolymorphismOptions is { } subclasses)
        {
            // A subclass without a discriminator reads back as its base class. Let the base class's check refuse it.
            JsonDerivedType[] unnamed = [.. subclasses.DerivedTypes.Where(one => one.TypeDiscriminator is null)];
            foreach (JsonDerivedType subclass in unnamed) subclasses.DerivedTypes.Remove(subclass);
            subclasses.UnknownDerivedTypeHandling = JsonUnknownDerivedTypeHandling.FallBackToBaseType;
            if (subclasses.DerivedTypes.Count == 0) type.PolymorphismOptions = null;
        }
        if (IsClass(type)) new JsonClass(type).AddChecks();
        else if (IsCollection(type)) JsonCollection.AddChecks(type);
    }

    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    private sealed class UncheckedConverter<T> : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            JsonSerializer.Deserialize<T>(ref reader, Unchecked);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, Unchecked);
    }

    [RequiresUnreferencedCode(JsonValues.NeedsReflection), RequiresDynamicCode(JsonValues.NeedsReflection)]
    private sealed class WideningConverter<T> : JsonConverter<T>
    {
        private readonly Type _wider = JsonCollection.Widen(typeof(T));

        public override T? Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            throw new NotSupportedException("The checked options only write.");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, _wider, options);
    }
}
