using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The codec of a class or struct with members.</summary>
internal sealed class ObjectCodec : Codec
{
    private const int MostOnStack = 256;

    private readonly Lazy<ClassMembers> _members;

    private ObjectCodec(JsonObjectContract contract, StateCodecs codecs) : base(contract.CreatedType, codecs)
    {
        (Contract, Maker) = (contract, new ObjectMaker(contract));
        _members = new(() => new ClassMembers(contract, codecs, Maker));
    }

    public JsonObjectContract Contract { get; }

    public ObjectMaker Maker { get; }

    public ClassMembers Members => _members.Value;

    public override bool IgnoresOtherMembers => true;

    /// <summary>Json.NET names a nullable struct as such.</summary>
    protected override Type NamedType => Contract.UnderlyingType;

    /// <returns>Null for a type that this codec would not bring back whole.</returns>
    public static Codec? Create(JsonContract contract, StateCodecs codecs) =>
        contract is JsonObjectContract { InternalConverter: null, CreatedType: { IsAbstract: false } type } members
        && type != typeof(object) && !ContractRules.IsCustomized(members) && ContractRules.FillsParameters(members)
        && ContractRules.HoldsAll(members, codecs.Binary)
            ? new ObjectCodec(members, codecs)
            : null;

    public override bool CanFill(object existing) => !Type.IsValueType;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (!writer.TryBegin(value, this)) return;
        Call(Contract.OnSerializingCallbacks, value);
        MemberCodec[] members = Members.All;
        Span<bool> isDefault =
            members.Length <= MostOnStack ? stackalloc bool[members.Length] : new bool[members.Length];
        for (int i = 0; i < members.Length; i++) isDefault[i] = members[i].Write(writer, value);
        JsonOutput output = writer.Output;
        int end = output.Length;
        for (int i = 0; i < members.Length; i++)
        {
            if (!isDefault[i]) continue;
            output.Add(output.Length == end ? ",\"$defaults\":\""u8 : ","u8);
            output.Add(members[i].EscapedName);
        }
        output.Add(output.Length == end ? "}"u8 : "\"}"u8);
        Call(Contract.OnSerializedCallbacks, value);
    }

    public override object Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        new ObjectReader(this, reader, head)
            .Read(ref json, Type.IsValueType || existing?.GetType() != Type ? null : existing);

    public void Call(IList<SerializationCallback> callbacks, object target)
    {
        for (int i = 0; i < callbacks.Count; i++) callbacks[i](target, Codecs.Json.Settings.Context);
    }
}
