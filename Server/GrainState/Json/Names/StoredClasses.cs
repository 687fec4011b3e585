using System.Collections.Concurrent;
using Newtonsoft.Json;
using Newtonsoft.Json.Converters;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The contracts by which Json.NET reads stored values, and the names of their members. Thread-safe.</summary>
internal sealed class StoredClasses(JsonSerializer settings, MemberNames names)
{
    private readonly ConcurrentDictionary<Type, FormerNames> _names = new();
    private readonly ConcurrentDictionary<Type, JsonContract?> _contracts = new();
    private readonly ConcurrentDictionary<string, Type> _types = new();

    /// <summary>From the first call on, the class's names are among those that <see cref="MemberNames"/> saves.</summary>
    public FormerNames NamesOf(JsonObjectContract contract) => _names.GetOrAdd(
        contract.CreatedType, static (_, given) => new FormerNames(given.contract, given.names), (contract, names));

    /// <returns>Null if a converter decides what is stored.</returns>
    public JsonContract? ContractOf(Type type) => _contracts.GetOrAdd(type, static (type, settings) =>
        settings.ContractResolver.ResolveContract(type)
            is { Converter: null, InternalConverter: null or KeyValuePairConverter } contract
        && !settings.Converters.Any(converter => converter.CanConvert(type)) ? contract : null, settings);

    /// <summary>Finds the contract for a stored <c>$type</c>; null unless Json.NET's binder accepts the name.</summary>
    public JsonContract? ContractOf(string name)
    {
        if (_types.TryGetValue(name, out Type? known)) return ContractOf(known);
        return settings.TypeNameHandling != TypeNameHandling.None
            && TypeName.Bind(name, settings, out _) is { ContainsGenericParameters: false } type
                ? ContractOf(_types[name] = type)
                : null;
    }
}
