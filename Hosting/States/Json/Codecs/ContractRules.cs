using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Tells the classes that <see cref="ObjectCodec"/> treats as Json.NET does, and brings back whole.</summary>
internal static class ContractRules
{
    public static bool IsPlain(JsonContainerContract contract) => contract is
    {
        InternalConverter: null, IsReference: null, ItemConverter: null, ItemIsReference: null,
        ItemTypeNameHandling: null, ItemReferenceLoopHandling: null, OnErrorCallbacks.Count: 0,
    };

    /// <summary>Whether the class uses features of Json.NET that the codecs do not have.</summary>
    public static bool IsCustomized(JsonObjectContract contract) => contract.InternalConverter is null
        && (!IsPlain(contract) || !contract.Properties.All(IsPlain) || contract is not
        {
            ExtensionDataGetter: null, ExtensionDataSetter: null, ItemRequired: null, ItemNullValueHandling: null,
            MissingMemberHandling: null, MemberSerialization: not MemberSerialization.Fields,
        });

    /// <summary>Whether the JSON has everything that Orleans' binary serializer would store.</summary>
    public static bool HoldsAll(JsonObjectContract contract, BinaryValues binary, Predicate<StateMember> isSet)
    {
        Type type = contract.CreatedType;
        if (type.IsAssignableTo(typeof(ITuple))) return true;
        bool isMarked = MemberIds.IsMarked(type);
        if (!isMarked && binary.Knows(type)) return false;
        string[] needed = [.. MemberIds.Levels(type).SelectMany(level =>
            MemberIds.IsMarked(level)
                ? MemberIds.Of(level).Select(member => member.Name)
                : level.GetFields(StateContracts.Declared).Select(field => MemberIds.NameOf(field)))];
        return needed.Distinct().Count() == needed.Length && needed.All(name =>
            contract.Properties.FirstOrDefault(member => member.UnderlyingName == name) is { } member
            && (member.Ignored || (member.Readable
                && (isSet((StateMember)member.ValueProvider!) || StateContracts.ParameterOf(contract, member) >= 0))));
    }

    /// <summary>Whether each parameter of the constructor can take the value of one member.</summary>
    /// <param name="mayLackMember">Whether a parameter may also match no member.</param>
    public static bool FillsParameters(JsonObjectContract contract, bool mayLackMember) =>
        !StateContracts.UsesParameters(contract) || contract.CreatorParameters.Index().All(parameter =>
            (IsPlain(parameter.Item) || (mayLackMember && parameter.Item is { DefaultValue: { }, DefaultValueHandling: null }))
            && contract.Properties.Where(member => StateContracts.ParameterOf(contract, member) == parameter.Index)
                .ToArray() switch
            {
                [] or [{ Ignored: true }] => mayLackMember && parameter.Item.Converter is null,
                [var member] => member.PropertyType!.IsAssignableTo(parameter.Item.PropertyType)
                    && member.Converter?.GetType() == parameter.Item.Converter?.GetType(),
                _ => false,
            });

    private static bool IsPlain(JsonProperty member) => member.Ignored || (member is
    {
        Required: Required.Default, IsReference: null, TypeNameHandling: null, ObjectCreationHandling: null,
        ReferenceLoopHandling: null, ItemConverter: null, ItemIsReference: null, ItemTypeNameHandling: null,
        ItemReferenceLoopHandling: null, GetIsSpecified: null, SetIsSpecified: null,
        PropertyType: { IsByRef: false, IsPointer: false, IsByRefLike: false },
    } && (member.DefaultValueHandling ?? DefaultValueHandling.Ignore) switch
    {
        DefaultValueHandling.Include => true,
        DefaultValueHandling.Ignore => member.DefaultValue is null,
        _ => false,
    } && !member.PropertyName!.Contains(',', StringComparison.Ordinal));
}
