using System.Collections;
using System.Collections.Concurrent;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>The contracts by which Json.NET reads stored values, and the names of their members. Thread-safe.</summary>
internal sealed class StoredClasses(JsonSerializer settings, MemberNames names)
{
    private readonly ConcurrentDictionary<Type, FormerNames> _names = new();
    private readonly ConcurrentDictionary<Type, JsonContract?> _contracts = new();
    private readonly ConcurrentDictionary<string, Type> _types = new();
    private readonly ConcurrentDictionary<Type, bool> _used = new();

    /// <summary>Gets each of the application's classes and enums that this silo reads or writes as JSON.</summary>
    public ConcurrentQueue<Type> Used { get; } = [];

    /// <summary>Whether a stored value is read as the declared type. A list of <c>int</c> may become one of
    /// <c>long</c>, a struct may become nullable, and a collection may become another one of .NET.</summary>
    public static bool MayBecome(Type stored, Type declared) => KindOf(stored) == KindOf(declared);

    public void RecordUse(Type type)
    {
        if (MemberIds.IsOwn(type) && _used.TryAdd(type, true)) Used.Enqueue(type);
    }

    /// <summary>From the first call on, the class's names are among those that <see cref="MemberNames"/> saves.</summary>
    public FormerNames NamesOf(JsonContract contract) => _names.GetOrAdd(
        contract.CreatedType, static (_, given) => given.Classes.Begin(given.Contract),
        (Classes: this, Contract: contract));

    /// <inheritdoc cref="NamesOf(JsonContract)"/>
    public FormerNames NamesOf(Type type) => NamesOf(settings.ContractResolver.ResolveContract(type));

    /// <returns>Null unless a dictionary's keys are an enum, which is stored by its names there.</returns>
    public FormerNames? NamesOfKeys(Type? key) =>
        key is { IsEnum: true } ? NamesOf(settings.ContractResolver.ResolveContract(key)) : null;

    /// <summary>Makes a type that Json.NET writes known, so that its names are saved before it is stored.</summary>
    public void Add(Type type)
    {
        names.Types.AddEnum(type);
        if (type.IsEnum) RecordUse(type);
        if (ContractOf(type) is JsonObjectContract members) NamesOf(members);
        else NamesOfKeys((ContractOf(type) as JsonDictionaryContract)?.DictionaryKeyType);
    }

    /// <returns>Null if a converter decides what is stored.</returns>
    public JsonContract? ContractOf(Type type) => _contracts.GetOrAdd(type, static (type, settings) =>
        settings.ContractResolver.ResolveContract(type)
            is { Converter: null, InternalConverter: null or KeyValuePairConverter } contract
        && !settings.Converters.Any(converter => converter.CanConvert(type)) ? contract : null, settings);

    /// <summary>Finds the contract for a stored <c>$type</c>; null unless Json.NET's binder accepts the name.</summary>
    public JsonContract? ContractOf(string name)
    {
        if (_types.TryGetValue(name, out Type? known)) return ContractOf(known);
        return TypeName.TryBind(name, settings) is { ContainsGenericParameters: false } type ? ContractOf(_types[name] = type) : null;
    }

    private static Type KindOf(Type type)
    {
        if (Nullable.GetUnderlyingType(type) is { } inner) return KindOf(inner);
        if (type == typeof(byte[])) return type;
        if (type.IsSZArray) return typeof(IEnumerable<>);
        if (!type.IsGenericType) return type;

        bool isCollection = type.IsAssignableTo(typeof(IEnumerable)) && !MemberIds.IsOwn(type);
        if (!isCollection) return type.GetGenericTypeDefinition();
        return type.GenericTypeArguments.Length == 1 ? typeof(IEnumerable<>) : typeof(IDictionary<,>);
    }

    private FormerNames Begin(JsonContract contract)
    {
        // The names of an enum are also stored for a dictionary's keys, which says nothing about its numbers.
        if (!contract.CreatedType.IsEnum) RecordUse(contract.CreatedType);
        return new FormerNames(contract, names);
    }
}
