using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>The codec of a class or struct with members.</summary>
internal sealed class ObjectCodec : Codec
{
    private const int MostOnStack = 256;

    private readonly Lazy<ClassMembers> _members;

    private ObjectCodec(JsonObjectContract contract, StateCodecs codecs) : base(contract.CreatedType, codecs)
    {
        ((StateContracts)codecs.Json.Settings.ContractResolver).Makers.TryGetValue(contract, out ObjectMaker? maker);
        (Contract, Maker) = (contract, maker!);
        _members = new(() => new ClassMembers(contract, codecs));
    }

    public JsonObjectContract Contract { get; }

    public ObjectMaker Maker { get; }

    public ClassMembers Members => _members.Value;

    public override bool IgnoresOtherMembers => true;

    /// <summary>Json.NET names a nullable struct as such. One with private members gets its own name.</summary>
    protected override Type NamedType =>
        Type.IsValueType && Members.All.Any(member => member.Access.IsHidden) ? Type : Contract.UnderlyingType;

    /// <returns>Null for a type that this codec would not bring back whole.</returns>
    public static Codec? Create(JsonContract contract, StateCodecs codecs) =>
        contract is JsonObjectContract { InternalConverter: null, CreatedType: { IsAbstract: false } type } members
        && type != typeof(object) && !ContractRules.IsCustomized(members) && BringsBack(members, codecs.Binary)
            ? new ObjectCodec(members, codecs)
            : null;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (!writer.TryBegin(value, this)) return;
        Call(Contract.OnSerializingCallbacks, value);
        MemberCodec[] members = Members.All;
        Span<bool> isDefault =
            members.Length <= MostOnStack ? stackalloc bool[members.Length] : new bool[members.Length];
        for (int i = 0; i < members.Length; i++)
        {
            // Inside a computed member, a failure ends all of that. A getter may make objects without end.
            if (members[i].IsComputed && !writer.IsComputed) writer.Show(members[i], value);
            else isDefault[i] = members[i].Write(writer, value);
        }
        if (isDefault.Contains(true)) WriteDefaults(writer.Output, isDefault);
        writer.Output.Add('}');
        Call(Contract.OnSerializedCallbacks, value);
    }

    public override object Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        new ObjectReader(this, reader, head)
            .Read(ref json, Type.IsValueType || existing?.GetType() != Type ? null : existing);

    public void Call(IList<SerializationCallback> callbacks, object target)
    {
        for (int i = 0; i < callbacks.Count; i++) callbacks[i](target, Codecs.Json.Settings.Context);
    }

    /// <summary>Only an application's own class may need more than Json.NET does by itself.</summary>
    private static bool BringsBack(JsonObjectContract contract, BinaryValues binary) =>
        (ContractRules.FillsParameters(contract, mayLackMember: false)
            && ContractRules.HoldsAll(contract, binary, member => member.WasAlwaysAssigned))
        || (MemberIds.IsOwn(contract.CreatedType) && ContractRules.FillsParameters(contract, mayLackMember: true)
            && ContractRules.HoldsAll(contract, binary, member => member.CanAssign));

    private void WriteDefaults(JsonOutput output, ReadOnlySpan<bool> isDefault)
    {
        output.Add(",\"$defaults\":\""u8);
        foreach (MemberCodec member in Members.All)
        {
            if (!isDefault[member.Index] || !member.Access.DefaultIsZero) continue;
            output.Add(member.EscapedName);
            output.Add(',');
        }
        output.Add(DefaultsMember.Utf8Nulls);
        foreach (MemberCodec member in Members.All)
        {
            if (!isDefault[member.Index] || member.Access.DefaultIsZero) continue;
            output.Add(',');
            output.Add(member.EscapedName);
        }
        output.Add('"');
    }
}
