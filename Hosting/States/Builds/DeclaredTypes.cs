using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Raft.Common;

namespace Orleans.Raft.States;

/// <summary>Finds the application's classes and enums that some states can hold.</summary>
/// <param name="marked">The classes that a member of a base type may hold.</param>
internal sealed class DeclaredTypes(StateCodecs codecs, Type[] marked)
{
    /// <summary>A generic class may name ever longer types.</summary>
    private const int MaxDepth = 32;

    private readonly HashSet<(Type, bool)> _seen = [];

    public HashSet<JsonObjectContract> Classes { get; } = [];

    /// <summary>Each enum, and whether its numbers are stored somewhere. A key or a converter stores its names.
    /// </summary>
    public Dictionary<Type, bool> Enums { get; } = [];

    /// <summary>The enums that are keys of dictionaries.</summary>
    public HashSet<Type> Keys { get; } = [];

    /// <summary>Begins with the states and events that this silo's grains declare.</summary>
    public static DeclaredTypes Of(StateCodecs codecs, IServiceProvider services)
    {
        Type[] grains = [.. services.GetOptions<GrainTypeOptions>().Classes.Where(grain => IsOwn(grain.Assembly))];
        IEnumerable<Type> journaled = grains.SelectMany(MemberIds.Levels)
            .Where(level => level.Namespace == "Orleans.EventSourcing").SelectMany(level => level.GenericTypeArguments)
            .Concat(grains.SelectMany(DurableStates.ValuesOf));
        DeclaredTypes types = Empty(codecs, services);
        foreach (Type state in DeclaredState.FindAll(services).Select(state => state.StateClass).Concat(journaled))
            types.Add(state);
        return types;
    }

    public static DeclaredTypes Empty(StateCodecs codecs, IServiceProvider services) => new(codecs,
        [.. services.GetOptions<Serialization.Configuration.TypeManifestOptions>().Serializers
            .SelectMany(codec => codec.GetInterfaces()).SelectMany(kind => kind.GenericTypeArguments)
            .Where(type => !type.ContainsGenericParameters && IsOwn(type.Assembly) && MemberIds.IsMarked(type))
            .Distinct()]);

    /// <summary>Adds the rows of these types to those that the silo stores with the names of members.</summary>
    public void Describe()
    {
        foreach (JsonObjectContract owner in Classes)
        {
            Array.ForEach(ClassRow.Of(owner), codecs.Names.Add);
            codecs.Names.Types.Add(owner);
        }
        foreach (Type type in Enums.Keys) codecs.Names.Types.AddEnum(type);
        foreach (Type key in Keys) codecs.Classes.NamesOfKeys(key);
    }

    public void Add(Type type) => Add(type, storesNumbers: true, depth: 0);

    private static bool IsOwn(Assembly assembly) => !assembly.IsDefined(typeof(FrameworkPartAttribute));

    private void Add(Type type, bool storesNumbers, int depth)
    {
        if (depth++ > MaxDepth || type.ContainsGenericParameters || !_seen.Add((type, storesNumbers))) return;
        // A class that Json.NET refuses has never been stored, and its first write reports why.
        JsonContract? contract = ApplicationCode.ResultOf(() => codecs.Classes.ContractOf(type));
        storesNumbers &= contract is not (null or JsonContainerContract { ItemConverter: not null });
        if (TypeRow.IsOwnEnum(type)) Enums[type] = storesNumbers || Enums.GetValueOrDefault(type);

        Type? key = contract is JsonDictionaryContract { DictionaryKeyType: { IsEnum: true } named } ? named : null;
        if (key is not null) Keys.Add(key);
        foreach ((int i, Type part) in (type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments).Index())
            Add(part, storesNumbers && !(i == 0 && part == key), depth);
        if (!MemberIds.IsOwn(type)) return;

        foreach (Type subclass in marked.Where(type.IsAssignableFrom)) Add(subclass, storesNumbers, depth);
        if (contract is JsonArrayContract { CollectionItemType: { } item }) Add(item, storesNumbers, depth);
        if (contract is not JsonObjectContract owner || type.IsInterface) return;
        Classes.Add(owner);
        foreach (JsonProperty member in owner.Properties)
        {
            if (member.ValueProvider is StateMember && !UnstoredMembers.IsDerived(member, owner))
                Add(member.PropertyType!, storesNumbers && (member.Converter ?? member.ItemConverter) is null, depth);
        }
    }
}
