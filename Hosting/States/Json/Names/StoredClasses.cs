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

    /// <summary>Orleans lets a list of <c>int</c> become one of <c>long</c>, and a struct become nullable.</summary>
    public static bool MayBecome(Type stored, Type declared)
    {
        return KindOf(stored) == KindOf(declared);

        static Type KindOf(Type type) => Nullable.GetUnderlyingType(type) is { } inner ? KindOf(inner)
            : type.IsSZArray ? typeof(object[])
            : type.IsGenericType ? type.GetGenericTypeDefinition()
            : type;
    }

    /// <summary>From the first call on, the class's names are among those that <see cref="MemberNames"/> saves.</summary>
    public FormerNames NamesOf(JsonContract contract) => _names.GetOrAdd(
        contract.CreatedType, static (_, given) => new FormerNames(given.contract, given.names), (contract, names));

    /// <inheritdoc cref="NamesOf(JsonContract)"/>
    public FormerNames NamesOf(Type type) => NamesOf(settings.ContractResolver.ResolveContract(type));

    /// <returns>Null unless a dictionary's keys are an enum, which is stored by its names there.</returns>
    public FormerNames? NamesOfKeys(Type? key) =>
        key is { IsEnum: true } ? NamesOf(settings.ContractResolver.ResolveContract(key)) : null;

    /// <summary>Makes a type that Json.NET writes known, so that its names are saved before it is stored.</summary>
    public void Add(Type type)
    {
        names.Types.AddEnum(type);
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
}
