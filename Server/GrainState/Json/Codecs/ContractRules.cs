using System.Runtime.CompilerServices;
using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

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
    public static bool HoldsAll(JsonObjectContract contract, BinaryValues binary)
    {
        Type type = contract.CreatedType;
        if (type.IsAssignableTo(typeof(ITuple))) return true;
        if (!MemberIds.IsMarked(type) && binary.Knows(type)) return false;
        string[] needed = [.. MemberIds.Levels(type).SelectMany(level =>
            MemberIds.IsMarked(level)
                ? MemberIds.Of(level).Select(member => member.Name)
                : level.GetFields(StateContracts.Declared).Select(field => MemberIds.NameOf(field)))];
        return needed.Distinct().Count() == needed.Length && needed.All(name =>
            contract.Properties.FirstOrDefault(member => member.UnderlyingName == name) is { } member
            && (member.Ignored || (member.Readable && (DefaultsMember.CanName(member) || ParameterOf(contract, member) >= 0))));
    }

    /// <summary>The position of the constructor's parameter that gets the member's value, or -1.</summary>
    public static int ParameterOf(JsonObjectContract contract, JsonProperty member) =>
        StateContracts.UsesParameters(contract)
            && contract.CreatorParameters.GetClosestMatchProperty(member.PropertyName!) is { } match
            ? contract.CreatorParameters.IndexOf(match)
            : -1;

    /// <summary>Like Json.NET, this also passes a private member to the parameter that has its name.</summary>
    public static int ArgumentOf(JsonObjectContract contract, JsonProperty member) =>
        ParameterOf(contract, member) is var position && position < 0 && !FillsParameters(contract)
            && contract.CreatorParameters.GetClosestMatchProperty(member.UnderlyingName!) is { } match
            ? contract.CreatorParameters.IndexOf(match)
            : position;

    /// <summary>A parameter inherits its member's <c>[DefaultValue]</c>, which has no effect there.</summary>
    public static bool IsPlainParameter(JsonProperty parameter) => parameter.Converter is null
        && (IsPlain(parameter) || parameter is { DefaultValue: not null, DefaultValueHandling: null, Required: Required.Default });

    /// <summary>Whether version 0.4.0 reads the class without Json.NET too.</summary>
    public static bool NeedsNoTrial(JsonObjectContract contract) => FillsParameters(contract)
        && contract.Properties.All(member =>
            (member.Writable || !DefaultsMember.CanName(member) || ParameterOf(contract, member) >= 0)
            && (contract.UnderlyingType == contract.CreatedType || !StateContracts.IsHidden(member.PropertyName!)));

    /// <summary>Whether each parameter of the constructor can take the value of one member.</summary>
    private static bool FillsParameters(JsonObjectContract contract) => !StateContracts.UsesParameters(contract)
        || contract.CreatorParameters.Index().All(parameter => IsPlain(parameter.Item)
            && contract.Properties.Where(member => ParameterOf(contract, member) == parameter.Index).ToArray()
                is [{ Ignored: false } member]
            && member.PropertyType!.IsAssignableTo(parameter.Item.PropertyType)
            && member.Converter?.GetType() == parameter.Item.Converter?.GetType());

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
