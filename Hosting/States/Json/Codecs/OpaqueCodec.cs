using System.Collections;
using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>
/// The codec of every other type. Json.NET writes the value, and a trial read shows whether it comes back. If it does
/// not, Orleans' binary format keeps it.
/// </summary>
internal sealed class OpaqueCodec(JsonContract contract, StateCodecs codecs) : Codec(contract.UnderlyingType, codecs)
{
    // With Json.NET's rarer attributes, the application says itself what is stored.
    private readonly bool _mayBeBinary =
        contract is not JsonObjectContract members || !ContractRules.IsCustomized(members);

    public override bool IgnoresOtherMembers => contract
        is JsonObjectContract { InternalConverter: null, ExtensionDataSetter: null, MissingMemberHandling: null }
        or JsonISerializableContract;

    public override bool IsFreeForm => contract is JsonLinqContract || contract.InternalConverter is not null;

    /// <summary>Whether Json.NET gives the value its own type when it reads a member of the type object.</summary>
    public static bool IsPlain(object value) => value switch
    {
        string text => !text.StartsWith("/Date(", StringComparison.Ordinal) && (text.Length < 19 || text[10] != 'T'),
        double number => double.IsFinite(number),
        _ => value is long or bool or DateTime,
    };

    /// <param name="mayBeBinary">False leaves a loss to the check of the whole state.</param>
    public static void WriteChecked(StateWriter writer, object value, Codec declared, bool mayBeBinary)
    {
        Trial? trial = writer.IsComputed || writer.IsReferenced(writer, value) ? null : new(writer.Codecs, value, declared.Type);
        if (trial?.Failure is { } failure)
        {
            if (!mayBeBinary) throw writer.Refuse(value, failure);
            WriteUnreadable(writer, value, declared, failure);
        }
        else if (trial?.Loses(mayBeBinary) != true) writer.WriteByJsonNet(value, declared.Type);
        else
        {
            writer.WriteAndKeep(mayBeBinary ? writer.Codecs.ExactCopyOf(value) : null,
                () => writer.WriteByJsonNet(value, declared.Type));
        }
    }

    /// <summary>Writes a value that Json.NET cannot read.</summary>
    /// <exception cref="ArgumentException">The binary serializer cannot keep it either.</exception>
    public static void WriteUnreadable(StateWriter writer, object value, Codec declared, string reason)
    {
        if (writer.Codecs.ExactCopyOf(value) is { } bytes)
        {
            BytesCodec.WriteBinary(writer, bytes);
            // The bytes share no object with the rest of the state.
            writer.IsInDoubt |= value is not ValueType && MemberIds.IsOwn(value.GetType());
        }
        else if (CollectionCodecs.CopyFor(value, declared.Type) is { } usual && usual.GetType() != value.GetType())
            writer.WriteObject(usual, declared);
        else throw writer.Refuse(value, reason);
    }

    public override bool CanStandFor(Codec declared) => true;

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        int offset = writer.Output.Length;
        if (contract is JsonLinqContract && declared.IsFreeForm) writer.WriteByJsonNet(value, declared.Type);
        else WriteChecked(writer, value, declared, _mayBeBinary);
        if (contract is JsonArrayContract && value is ICollection and not (ValueType or IList { IsReadOnly: true })
            && !writer.IsReferenced(writer, value)) writer.NoteList(value, offset);
    }

    public override bool TryReadPlain(ref Utf8JsonReader json, out object? value)
    {
        value = Type != typeof(object) ? null : json.TokenType switch
        {
            JsonTokenType.True or JsonTokenType.False => json.GetBoolean(),
            JsonTokenType.Number when json.TryGetInt64(out long number) => number,
            _ => StateReader.TextOf(ref json),
        };
        return value is not null && IsPlain(value);
    }
}
