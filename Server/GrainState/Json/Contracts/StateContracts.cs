using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;

namespace Orleans.Raft.Server;

/// <summary>Tells Json.NET how to write and read a state so that every stored member gets its value back.</summary>
internal sealed class StateContracts : DefaultContractResolver
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly IList<JsonConverter> _converters;
    private readonly bool _reads;

    /// <param name="settings">The application's resolver, whose options are kept.</param>
    /// <param name="reads">Whether the contracts are for reading or for writing.</param>
    public StateContracts(DefaultContractResolver settings, IList<JsonConverter> converters, bool reads)
    {
        (_converters, _reads) = (converters, reads);
        NamingStrategy = settings.NamingStrategy;
        IgnoreIsSpecifiedMembers = settings.IgnoreIsSpecifiedMembers;
        IgnoreSerializableAttribute = settings.IgnoreSerializableAttribute;
        IgnoreSerializableInterface = settings.IgnoreSerializableInterface;
        IgnoreShouldSerializeMembers = settings.IgnoreShouldSerializeMembers;
        SerializeCompilerGeneratedMembers = settings.SerializeCompilerGeneratedMembers;
    }

    /// <summary>Whether Json.NET makes the class's objects by a constructor with parameters.</summary>
    public static bool UsesParameters(JsonObjectContract contract) => contract.OverrideCreator is not null
        || (contract.CreatorParameters.Count > 0 && contract.DefaultCreator is null);

    protected override JsonContract CreateContract(Type objectType)
    {
        JsonContract contract = base.CreateContract(objectType);
        if (contract is JsonArrayContract or JsonDictionaryContract)
            contract.OnDeserializingCallbacks.Insert(0, (collection, _) => RemoveInitialItems(collection));
        return contract;
    }

    /// <summary>The members are changed only after the base class has chosen a constructor, because its choice depends
    /// on which members have setters.</summary>
    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        JsonObjectContract contract = base.CreateObjectContract(objectType);
        List<JsonProperty> members = [.. contract.Properties];
        bool storesAll = contract.MemberSerialization == MemberSerialization.OptOut;
        foreach (MemberInfo hidden in storesAll ? HiddenMembers(objectType) : [])
        {
            if (members.Exists(member => member.UnderlyingName == hidden.Name)) continue;
            JsonProperty member = CreateProperty(hidden, contract.MemberSerialization);
            // Without the prefix, Orleans' serializer would read the field 'items' into the property 'Items'.
            (member.PropertyName, member.Readable) = ($"#{hidden.Name}", true);
            members.Add(member);
        }
        bool usesParameters = UsesParameters(contract);
        foreach (JsonProperty member in members.Where(member => !member.Ignored)) Complete(member, usesParameters);
        contract.Properties.Clear();
        // An object is written in full where it first occurs. That must not be in a computed member, which is skipped
        // when the state is read.
        foreach (JsonProperty member in members.OrderBy(member => !member.Writable)) contract.Properties.Add(member);
        contract.Properties.Add(DefaultsMember.Create(objectType, members));
        return contract;
    }

    /// <summary>A stack is written from the top down, so its items must be pushed in the opposite order.</summary>
    protected override JsonArrayContract CreateArrayContract(Type objectType)
    {
        JsonArrayContract contract = base.CreateArrayContract(objectType);
        Type? kind = objectType.IsGenericType ? objectType.GetGenericTypeDefinition() : null;
        bool isImmutable = kind == typeof(ImmutableStack<>) || kind == typeof(IImmutableStack<>);
        if (!isImmutable && kind != typeof(Stack<>) && kind != typeof(ConcurrentStack<>)) return contract;
        MethodInfo? createImmutable = isImmutable
            ? typeof(ImmutableStack).GetMethod(nameof(ImmutableStack.CreateRange))!
                .MakeGenericMethod(objectType.GenericTypeArguments)
            : null;
        contract.HasParameterizedCreator = true;
        contract.OverrideCreator = arguments =>
        {
            ArrayList.Adapter((IList)arguments[0]!).Reverse();
            return (createImmutable?.Invoke(null, arguments) ?? Activator.CreateInstance(objectType, arguments))!;
        };
        return contract;
    }

    private static void RemoveInitialItems(object collection)
    {
        if (!StateMember.HasItems(collection)) return;
        if (collection is IList list) list.Clear();
        else if (collection is IDictionary dictionary) dictionary.Clear();
        else if (Array.Find(collection.GetType().GetInterfaces(), IsCollection) is { } kind)
            kind.GetMethod(nameof(IList.Clear))!.Invoke(collection, null);

        static bool IsCollection(Type type) =>
            type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ICollection<>);
    }

    /// <summary>The members that the application has marked with <c>[Id]</c>. Json.NET sees only public ones.</summary>
    private static IEnumerable<MemberInfo> HiddenMembers(Type? type) =>
        type is null || type.Assembly.IsDefined(typeof(FrameworkPartAttribute))
            ? []
            : type.GetMembers(Declared)
                .Where(member => member.IsDefined(typeof(IdAttribute)) && member
                    is FieldInfo { IsPublic: false } or PropertyInfo { GetMethod.IsPublic: false })
                .Where(member => !member.Name.StartsWith('<'))
                .Concat(HiddenMembers(type.BaseType));

    private void Complete(JsonProperty member, bool usesParameters)
    {
        Action<object, object?>? setter = member.Writable ? null : FindSetter(member);
        if (_reads)
            member.ValueProvider = new StateMember(member.ValueProvider!, member.Writable, setter, usesParameters);
        member.Writable |= setter is not null;
        // DefaultsMember restores only zero, false and null.
        if (member.DefaultValue is not null) member.DefaultValueHandling ??= DefaultValueHandling.Include;
    }

    /// <summary>Finds a way to set a member without a public setter; null if there is none.</summary>
    private Action<object, object?>? FindSetter(JsonProperty member)
    {
        (Type owner, Type type, string name) = (member.DeclaringType!, member.PropertyType!, member.UnderlyingName!);
        bool isConverted = member.Converter is not null || _converters.Any(converter => converter.CanConvert(type))
            || type.IsDefined(typeof(JsonConverterAttribute)) || type == typeof(Version);
        if (!isConverted && !CanCreate(type)) return null;
        if (owner.GetField(name, Declared) is { } field) return field.SetValue;
        if (owner.GetProperty(name, Declared) is { CanWrite: true } property) return property.SetValue;
        // An abstract member without a setter usually holds a constant, such as a comparer.
        if (!isConverted && type.IsAbstract && !type.IsAssignableTo(typeof(IEnumerable))) return null;
        return owner.GetField($"<{name}>k__BackingField", Declared) is { } backing ? backing.SetValue : null;
    }

    /// <summary>Whether Json.NET can make a value for a member of this type. The JSON names the class of a value whose
    /// member has an abstract type.</summary>
    public static bool CanCreate(Type type) => type.IsValueType || type.IsAbstract || type == typeof(string)
        || type == typeof(Uri) || type.IsAssignableTo(typeof(IEnumerable)) || type.GetConstructors().Length == 1
        || type.GetConstructors(Declared).Any(constructor =>
            constructor.GetParameters() is [] || constructor.IsDefined(typeof(JsonConstructorAttribute)));
}
