using System.Collections;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>What a stored value looks like. These numbers are stored.</summary>
internal enum ValueForm : byte
{
    /// <summary>The form is not compared, for example because a converter decides it.</summary>
    Any,
    Text,
    Number,
    Boolean,
    Collection,
    Object,
}

/// <param name="Id">A member's id, or the number of an enum's member. Empty if it has none.</param>
/// <param name="Name">The name in JSON.</param>
internal sealed record ShapeMember(string Id, string Name, ValueForm Form = ValueForm.Any)
{
    /// <summary>Null for a member of an enum, and for one of another build.</summary>
    public JsonProperty? Property { get; init; }

    public bool Is(ShapeMember other) => (Id, Name) == (other.Id, other.Name);
}

/// <summary>The members that this build gives to an enum, to one class of a hierarchy, or to the parameters of that
/// class's constructor. Each of these has ids of its own.</summary>
/// <param name="Owner">The contract of the class or of a subclass; null for an enum.</param>
internal sealed record TypeShape(Type Type, JsonObjectContract? Owner, bool IsOfParameters, ShapeMember[] Members)
{
    public string Name => Finding.NameOf($"{Type}");

    /// <summary>The names under which builds may have stored the type's rows. This build uses the first.</summary>
    public string[] Rows =>
        [.. TypeRow.NamesOf(Type).Select(name => name + (IsOfParameters ? ClassRow.Parameters : ""))];

    /// <summary>The same in two builds whose types give the same meaning to stored values. It is stored.</summary>
    public string Fingerprint => field ??= Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(
        string.Join('\n', Members.Select(Describe).Order(StringComparer.Ordinal)))), 0, 4);

    /// <summary>The value of the setting that accepts this build's changes of the type, and no later ones.</summary>
    public string Acceptance => $"{Name}@{Fingerprint}";

    /// <summary>Whether the type is an enum, and this build stores only its names.</summary>
    public bool IsByName => Type.IsEnum && Members is [{ Form: ValueForm.Text }, ..];

    public static TypeShape OfEnum(Type type, bool storesNumbers) => new(type, Owner: null, IsOfParameters: false,
        [.. TypeRow.OfEnum(type).Present.Select(member =>
            new ShapeMember(member.Value, member.Name, storesNumbers ? ValueForm.Any : ValueForm.Text))]);

    public static IEnumerable<TypeShape> OfClass(JsonObjectContract owner) =>
        from level in MemberIds.Levels(owner.CreatedType)
        where MemberIds.IsOwn(level)
        from isOfParameters in (bool[])[false, true]
        select new TypeShape(MemberIds.DefinitionOf(level), owner, isOfParameters,
            [.. MembersOf(owner, level, isOfParameters)]);

    public static string TextOf(int id) => id.ToString(CultureInfo.InvariantCulture);

    private static IEnumerable<ShapeMember> MembersOf(JsonObjectContract owner, Type level, bool isOfParameters)
    {
        foreach (JsonProperty member in owner.Properties.Where(one => one.ValueProvider is StateMember))
        {
            MemberId id = Array.Find(MemberIds.Of(level), one => one.Name == member.UnderlyingName);
            if (id.IsParameter != isOfParameters
                || (id.Name is null && (member.DeclaringType != level || UnstoredMembers.IsDerived(member, owner))))
                continue;
            // A generic class has one history for all its type arguments.
            bool isCompared = !level.IsGenericType && (member.Converter ?? member.ItemConverter) is null;
            yield return new(id.Name is null ? "" : TextOf(id.Id), member.PropertyName!,
                isCompared ? FormOf(member.PropertyType!) : ValueForm.Any)
            {
                Property = isCompared ? member : null,
            };
        }
    }

    private static ValueForm FormOf(Type declared) => (Nullable.GetUnderlyingType(declared) ?? declared) switch
    {
        var type when type.IsEnum || type.IsDefined(typeof(Newtonsoft.Json.JsonConverterAttribute), inherit: true) =>
            ValueForm.Any,
        var type when type == typeof(string) => ValueForm.Text,
        var type when type == typeof(bool) => ValueForm.Boolean,
        var type when Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal => ValueForm.Number,
        var type when type.IsAssignableTo(typeof(IEnumerable)) => ValueForm.Collection,
        var type => MemberIds.IsMarked(type) && MemberIds.IsOwn(type) ? ValueForm.Object : ValueForm.Any,
    };

    private static string Describe(ShapeMember member) => string.Join(' ', [
        member.Id, member.Name, $"{member.Form:D}",
        .. (member.Property is null ? [] : TypeRow.LeavesOf(member.Property.PropertyType!))
            .Where(TypeRow.NeedsRow).Select(leaf => TypeRow.NamesOf(leaf)[0])]);
}
