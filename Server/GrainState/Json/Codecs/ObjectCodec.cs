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
        HoldsAll = ContractRules.HoldsAll(contract, codecs.Binary);
        _members = new(() => new ClassMembers(contract, codecs, Maker));
    }

    public JsonObjectContract Contract { get; }

    public ObjectMaker Maker { get; }

    /// <inheritdoc cref="ContractRules.HoldsAll"/>
    public bool HoldsAll { get; }

    public ClassMembers Members => _members.Value;

    public override ObjectCodec ByMembers => this;

    public override bool IgnoresOtherMembers => true;

    /// <summary>Json.NET names a nullable struct as such.</summary>
    protected override Type NamedType => Contract.UnderlyingType;

    /// <summary>Each write is checked if this codec, or that of 0.4.0, would not bring the type back whole.</summary>
    public static Codec Create(JsonContract contract, StateCodecs codecs)
    {
        if (contract is not JsonObjectContract { InternalConverter: null, CreatedType: { IsAbstract: false } type } members
            || type == typeof(object) || ContractRules.IsCustomized(members)) return new OpaqueCodec(contract, codecs);
        var codec = new ObjectCodec(members, codecs);
        if (codec.HoldsAll && ContractRules.NeedsNoTrial(members)) return codec;
        bool canRead = MemberIds.IsOwn(type) && members.CreatorParameters.All(ContractRules.IsPlainParameter)
            && (StateContracts.CanCreate(type) || MemberIds.IsMarked(type));
        return new OpaqueCodec(contract, codecs, canRead ? codec : null);
    }

    public override bool CanFill(object existing) => !Type.IsValueType;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (!writer.TryBegin(value, this)) return;
        Call(Contract.OnSerializingCallbacks, value);
        WriteMembers(writer, value, Members.All);
        Call(Contract.OnSerializedCallbacks, value);
    }

    /// <summary>Writes a struct's default, on which its getters and callbacks may fail.</summary>
    public void WriteDefault(StateWriter writer, object value)
    {
        int start = writer.Output.Length;
        WriteMembers(writer, value, Members.Serialized);
        writer.Output.Replace(start, '{');
        if (writer.Output.Length == start + 1) writer.Output.Add('}');
    }

    public override object Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        new ObjectReader(this, reader, head).Read(ref json, existing?.GetType() != Type ? null : existing);

    public void Call(IList<SerializationCallback> callbacks, object target)
    {
        for (int i = 0; i < callbacks.Count; i++) callbacks[i](target, Codecs.Json.Settings.Context);
    }

    private static void WriteMembers(StateWriter writer, object value, MemberCodec[] members)
    {
        Span<bool> isDefault =
            members.Length <= MostOnStack ? stackalloc bool[members.Length] : new bool[members.Length];
        bool hasDefaults = false;
        for (int i = 0; i < members.Length; i++) hasDefaults |= isDefault[i] = members[i].Write(writer, value);
        JsonOutput output = writer.Output;
        if (hasDefaults)
        {
            output.Add(",\"$defaults\":\""u8);
            for (int i = 0; i < members.Length; i++)
                if (isDefault[i] && members[i].Default is not null) output.Add(members[i].Listed.AsSpan(1..));
            output.Add("$null"u8);
            for (int i = 0; i < members.Length; i++)
                if (isDefault[i] && members[i].Default is null) output.Add(members[i].Listed.AsSpan(..^1));
        }
        output.Add(hasDefaults ? "\"}"u8 : "}"u8);
    }
}
