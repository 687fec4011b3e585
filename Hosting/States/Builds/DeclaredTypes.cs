using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;
using Orleans.Serialization.Configuration;

namespace Orleans.Raft.States;

/// <summary>Finds the application's classes and enums that some values can hold, in one format.</summary>
/// <param name="marked">The classes that a member of a base type may hold.</param>
internal sealed class DeclaredTypes(StateCodecs codecs, Type[] marked, StoredFormat format)
{
    /// <summary>A generic class may name ever longer types.</summary>
    private const int MaxDepth = 32;

    private readonly HashSet<(Type, bool)> _seen = [];

    /// <summary>The classes and interfaces that a member or a whole value is declared as.</summary>
    private readonly HashSet<Type> _places = [];

    /// <summary>The enums whose numbers are stored somewhere.</summary>
    private readonly HashSet<Type> _numbered = [];

    /// <summary>The enums that are keys of dictionaries, which JSON stores by their names.</summary>
    private readonly HashSet<Type> _keys = [];

    /// <summary>The enums that a converter writes, perhaps by their names.</summary>
    private readonly HashSet<Type> _converted = [];

    public StoredFormat Format => format;

    public HashSet<JsonObjectContract> Classes { get; } = [];

    public HashSet<Type> Enums { get; } = [];

    /// <summary>The application's classes that Orleans has generated code for.</summary>
    public static Type[] FindMarked(TypeManifestOptions manifest) =>
    [
        .. manifest.Serializers.SelectMany(codec => codec.GetInterfaces())
            .SelectMany(kind => kind.GenericTypeArguments)
            .Where(type => !type.ContainsGenericParameters && MemberIds.IsMarked(type))
            .Where(type => !type.Assembly.IsDefined(typeof(FrameworkPartAttribute)))
            .Distinct(),
    ];

    /// <summary>Adds the declared type of a state or an event.</summary>
    public void Add(Type type) => Add(type, isConverted: false, depth: 0);

    /// <summary>Adds a type that only the stored rows name. It may lie in a member of the type <c>object</c>, or in a
    /// state that a grain makes itself.</summary>
    public void AddUndeclared(Type type)
    {
        if (!Enums.Contains(type)) AddParts(type, isConverted: false, depth: 0);
    }

    /// <summary>The shapes of each enum, of each class with its base classes, and of each set of subclasses.</summary>
    /// <remarks>The last shape of a class is its layout.</remarks>
    public IEnumerable<TypeShape[]> FindShapes()
    {
        foreach (JsonObjectContract owner in Classes.OrderBy(owner => MemberIds.Levels(owner.CreatedType).Count()))
        {
            TypeShape[] levels = [.. TypeShape.OfClass(owner, format)];
            if (levels is not []) yield return [.. levels, TypeLayout.Of(levels)];
        }
        foreach (Type type in Enums)
        {
            bool hasFixedNames = _converted.Contains(type) || (format != StoredFormat.Json && _keys.Contains(type));
            bool hasTextConverter = format == StoredFormat.Text
                && type.IsDefined(typeof(System.Text.Json.Serialization.JsonConverterAttribute), inherit: false);
            TypeShape shape = TypeShape.OfEnum(type, format, _numbered.Contains(type), hasFixedNames);
            yield return [shape with { StoresNames = hasFixedNames || hasTextConverter || _keys.Contains(type) }];
        }
        foreach (Type place in _places)
            yield return [TypeShape.OfSubclasses(place, format, SubclassesOf(place).Where(type => !type.IsAbstract))];
    }

    public IEnumerable<Type> SubclassesOf(Type type) => marked.Where(one => one != type && one.IsAssignableTo(type));

    /// <summary>Adds the rows of these types to those that the silo stores with the names of members.</summary>
    public void Describe()
    {
        foreach (JsonObjectContract owner in Classes)
        {
            Array.ForEach(ClassRow.Of(owner), codecs.Names.Add);
            codecs.Names.Types.Add(owner);
            if (MemberLog.RowOf(owner) is { } log) codecs.Names.Add(log);
            if (format == StoredFormat.Json && InitialValues.RowOf(owner, codecs.Json) is { } initial)
                codecs.Names.Add(initial);
        }
        foreach (Type type in Enums) codecs.Names.Types.AddEnum(type);
        foreach (Type key in _keys) codecs.Classes.NamesOfKeys(key);
    }

    private void Add(Type type, bool isConverted, int depth)
    {
        bool mayHaveSubclasses = !type.IsSealed && !type.IsGenericType && MemberIds.IsOwn(type);
        if (mayHaveSubclasses) _places.Add(type);
        AddParts(type, isConverted, depth);
    }

    /// <param name="isConverted">Whether a converter of the application writes the value.</param>
    private void AddParts(Type type, bool isConverted, int depth)
    {
        if (depth++ > MaxDepth || type.ContainsGenericParameters || !_seen.Add((type, isConverted))) return;

        JsonContract? contract = ContractOf(type);
        if (format == StoredFormat.Json)
            isConverted |= contract is null or JsonContainerContract { ItemConverter: not null };
        if (TypeRow.IsOwnEnum(type)) AddEnum(type, isConverted);

        Type? key = format == StoredFormat.Binary ? null : (contract as JsonDictionaryContract)?.DictionaryKeyType;
        Type[] arguments = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        foreach ((int position, Type argument) in arguments.Index())
        {
            if (position == 0 && argument == key && TypeRow.IsOwnEnum(key)) AddKey(key);
            else Add(argument, isConverted, depth);
        }
        if (!MemberIds.IsOwn(type)) return;

        if (key is not null && TypeRow.IsOwnEnum(key)) AddKey(key);
        foreach (Type subclass in SubclassesOf(type)) AddParts(subclass, isConverted, depth);
        if (contract is JsonArrayContract { CollectionItemType: { } item }) Add(item, isConverted, depth);
        if (contract is JsonObjectContract owner && !type.IsInterface) AddMembers(owner, isConverted, depth);
    }

    private void AddMembers(JsonObjectContract owner, bool isConverted, int depth)
    {
        Classes.Add(owner);
        if (format == StoredFormat.Binary)
        {
            foreach (Type level in MemberIds.Levels(owner.CreatedType).Where(MemberIds.IsOwn))
            {
                foreach (MemberId member in MemberIds.Of(level))
                    if (ShapeMembers.TypeOf(level, member.Name) is { } type) Add(type, isConverted: false, depth);
            }
            return;
        }
        foreach (JsonProperty member in MemberLog.MembersOf(owner))
        {
            bool hasConverter = format == StoredFormat.Json && (member.Converter ?? member.ItemConverter) is not null;
            Add(member.PropertyType!, isConverted || hasConverter, depth);
        }
    }

    private void AddEnum(Type type, bool isConverted)
    {
        Enums.Add(type);
        if (isConverted) _converted.Add(type);
        else _numbered.Add(type);
    }

    private void AddKey(Type type)
    {
        Enums.Add(type);
        _keys.Add(type);
    }

    /// <summary>Null if a converter decides what the default JSON stores. Also null for a class that Json.NET refuses,
    /// whose first write reports why.</summary>
    private JsonContract? ContractOf(Type type) => ApplicationCode.ResultOf(() => format == StoredFormat.Json
        ? codecs.Classes.ContractOf(type)
        : codecs.Json.Settings.ContractResolver.ResolveContract(type));
}
