using System.Collections;
using System.Text.Json;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>
/// The codec of every other type. Json.NET writes the value, and a trial read shows whether it comes back. If it does
/// not, Orleans' binary format keeps it.
/// </summary>
/// <param name="readBy">Null if only Json.NET can read the value.</param>
internal sealed class OpaqueCodec(JsonContract contract, StateCodecs codecs, ObjectCodec? readBy = null)
    : Codec(contract.UnderlyingType, codecs)
{
    // With Json.NET's rarer attributes, the application says itself what is stored.
    private readonly bool _mayBeBinary =
        contract is not JsonObjectContract members || !ContractRules.IsCustomized(members);

    public override bool IgnoresOtherMembers => contract
        is JsonObjectContract { InternalConverter: null, ExtensionDataSetter: null, MissingMemberHandling: null }
        or JsonISerializableContract;

    public override ObjectCodec? ByMembers => readBy is { HoldsAll: true } ? readBy : null;

    public override bool MayBeNamed => Name.Refusal is null;

    public override bool IsFreeForm => contract is JsonLinqContract || contract.InternalConverter is not null;

    /// <summary>Whether Json.NET gives the value its own type when it reads a member of the type object.</summary>
    public static bool IsPlain(object value) => value switch
    {
        string text => !text.StartsWith("/Date(", StringComparison.Ordinal) && (text.Length < 19 || text[10] != 'T'),
        double number => double.IsFinite(number),
        _ => value is long or bool or DateTime,
    };

    /// <param name="mayBeBinary">False leaves only a warning or a refusal.</param>
    public static void WriteChecked(StateWriter writer, object value, Codec declared, bool mayBeBinary)
    {
        if (!writer.IsComputed && !writer.IsReferenced(writer, value))
        {
            StateCodecs codecs = writer.Codecs;
            if (TryCopy(codecs.Json, value, declared.Type, out byte[] json, out object? copy) is { } failure)
            {
                if (!mayBeBinary) throw writer.Refuse(value, failure);
                WriteUnreadable(writer, value, declared, failure);
                return;
            }
            MemberRenamer.NoteClasses(codecs, json, declared.Type);
            if (Loses(codecs, value, (copy, json), declared.Type, mayBeBinary, out byte[]? bytes))
                writer.Keep(ExactKind.Value, bytes, $"JSON does not hold all of a {value.GetType()}");
        }
        writer.WriteByJsonNet(value, declared.Type);
    }

    /// <summary>Writes a value that Json.NET cannot read. Earlier versions fail on it, and so do not erase
    /// it.</summary>
    /// <exception cref="ArgumentException">The binary serializer cannot keep it either.</exception>
    public static void WriteUnreadable(StateWriter writer, object value, Codec declared, string reason)
    {
        if (writer.Codecs.Binary.TryWrite(value, out _) is { } bytes)
            BytesCodec.Write(writer.Output, "\"$binary\""u8, bytes);
        else if (CollectionCodecs.CopyFor(value, declared.Type) is { } usual && usual.GetType() != value.GetType())
            writer.WriteObject(usual, declared);
        else throw writer.Refuse(value, reason);
    }

    public override bool CanStandFor(Codec declared) => true;

    public override bool CanFill(object existing) => !Type.IsValueType
        && existing is not IEnumerable or IList { IsFixedSize: false } or IDictionary { IsReadOnly: false };

    public override void Write(StateWriter writer, object value, Codec declared)
    {
        if (TryWriteMembers(writer, value, declared)) return;
        int offset = writer.Output.Length;
        if (!_mayBeBinary && !writer.IsComputed)
            Codecs.Log.LeavesToJsonNet(Type, "it uses rarer features of Json.NET, such as Required or [JsonExtensionData]");
        if (contract is JsonLinqContract && declared.IsFreeForm) writer.WriteByJsonNet(value, declared.Type);
        else WriteChecked(writer, value, declared, _mayBeBinary);
        if (contract is JsonArrayContract && value is ICollection and not (ValueType or IList { IsReadOnly: true })
            && !writer.IsReferenced(writer, value)) writer.NoteList(value, offset);
    }

    public override object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) =>
        readBy?.Read(reader, ref json, head, existing);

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

    /// <summary>Version 0.4.0 reads the class with Json.NET, so it gets a binary copy where that would go wrong.</summary>
    /// <returns>False if there is no room for the copy.</returns>
    private bool TryWriteMembers(StateWriter writer, object value, Codec declared)
    {
        if (readBy is not { HoldsAll: true } || !readBy.CanStandFor(declared)) return false;
        (bool wasChecked, bool isReadable, int offset, int lastId) = (writer.IsChecked, false, writer.Output.Length, writer.LastId);
        byte[]? bytes = null;
        if (!wasChecked && !writer.IsComputed && !writer.IsReferenced(writer, value))
        {
            isReadable = TryCopy(Codecs.Json, value, declared.Type, out byte[] json, out object? copy) is null;
            if (isReadable) Loses(Codecs, value, (copy, json), declared.Type, mayBeBinary: true, out bytes);
            else if (!writer.CanKeep || (bytes = Codecs.Binary.TryWrite(value, out _)) is null) return false;
        }
        writer.IsChecked = true;
        readBy.Write(writer, value, declared);
        writer.IsChecked = wasChecked;
        if (bytes is not null && writer.CanKeep) writer.KeepForRollback(bytes, offset, lastId, isOptional: isReadable);
        return true;
    }

    /// <param name="better">The value in the binary format, if that loses less.</param>
    private static bool Loses(StateCodecs codecs, object value, (object?, byte[]) trial, Type declared, bool mayBeBinary,
        out byte[]? better)
    {
        ((object? copy, byte[] json), better) = (trial, null);
        if (value is ValueType && StructValues.HaveSameFields(value, copy)) return false;
        byte[]? bytes = mayBeBinary ? codecs.Binary.TryWrite(value) : null;
        bool isSame = copy?.GetType() == value.GetType() && (bytes is null
            ? IsWrittenAs(copy)
            : bytes.AsSpan().SequenceEqual(codecs.Binary.TryWrite(copy)));
        if (isSame) return false;
        // The binary format has only the members with [Id], so it may lose more than the JSON does.
        bool isBetter = bytes is not null && codecs.Binary.TryWrite(value, out object? exact) is not null
            && (IsWrittenAs(exact) || copy?.GetType() != value.GetType() || !IsWrittenAs(copy));
        better = isBetter ? bytes : null;
        return true;

        bool IsWrittenAs(object? other) =>
            Attempt(() => codecs.Json.Write(other, declared), out byte[]? text) is null
                && json.AsSpan().SequenceEqual(text);
    }

    /// <returns>Why Json.NET cannot write the value or read it back; null if it can.</returns>
    private static string? TryCopy(JsonNet net, object value, Type declared, out byte[] json, out object? copy)
    {
        string? failure = Attempt(() => net.Write(value, declared), out byte[]? text);
        (json, copy) = (text!, null);
        return failure ?? Attempt(() => net.Read(text, declared, isTrial: true), out copy);
    }

    private static string? Attempt<T>(Func<T> work, out T? result)
    {
        try
        {
            result = work();
            return null;
        }
#pragma warning disable CA1031 // Constructors, accessors and converters may throw anything.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            result = default;
            return failure.InnerException is { } inner ? $"{failure.Message} {inner.Message}" : failure.Message;
        }
    }
}
