using System.Text.Json;

namespace Orleans.Raft.States;

/// <summary>Writes and reads the values of one type. It is made once, from Json.NET's contract for the type.</summary>
/// <remarks>Invariant: if Json.NET can read a value back, a codec writes the same bytes as Json.NET. Orleans' own
/// serializer can then read it too.</remarks>
internal abstract class Codec(Type type, StateCodecs codecs)
{
    public Type Type => type;

    public bool IsNullable { get; } = Nullable.GetUnderlyingType(type) is not null;

    public TypeName Name => field ??= new(NamedType, codecs.Json.Settings);

    /// <summary>Whether a value is an object whose reader skips unknown members.</summary>
    public virtual bool IgnoresOtherMembers => false;

    /// <summary>Whether <c>$id</c>, <c>$ref</c> and <c>$type</c> have no special meaning in a value.</summary>
    public virtual bool IsFreeForm => false;

    /// <summary>Whether a stored <c>$type</c> may choose this codec. If not, Json.NET and its binder decide.</summary>
    public virtual bool MayBeNamed => true;

    protected StateCodecs Codecs => codecs;

    /// <summary>The type that <c>$type</c> names.</summary>
    protected virtual Type NamedType => type;

    /// <summary>Whether a value can be read where <paramref name="declared"/> is expected. Stored text may choose a
    /// class only if Orleans allows it.</summary>
    public virtual bool CanStandFor(Codec declared) => NamedType == declared.Type || Name.Refusal is null;

    /// <param name="declared">The codec of the member or item that holds the value.</param>
    public abstract void Write(StateWriter writer, object value, Codec declared);

    /// <summary>Reads an object, from the token after its <c>$id</c> and <c>$type</c>.</summary>
    /// <returns>Null if Json.NET is to read it.</returns>
    public virtual object? Read(StateReader reader, ref Utf8JsonReader json, ValueHead head, object? existing) => null;

    /// <summary>Reads a value that is one token.</summary>
    public virtual bool TryReadPlain(ref Utf8JsonReader json, out object? value)
    {
        value = null;
        return false;
    }
}
