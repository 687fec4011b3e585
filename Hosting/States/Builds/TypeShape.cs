using System.Globalization;
using System.Runtime.Serialization;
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

    // Only the histories of Orleans' binary format and of other serializers tell these apart.
    Array,
    List,
    Set,
    Dictionary,
}

/// <summary>The parts of a type that have a history each.</summary>
internal enum ShapePart
{
    Members,

    /// <summary>A record's parameters, which have ids of their own.</summary>
    Parameters,

    /// <summary>The classes that a place of this type can hold.</summary>
    Subclasses,

    /// <summary>See <see cref="TypeLayout"/>.</summary>
    Layout,
}

/// <param name="Id">A member's id, or the number of an enum's member. Empty if it has none.</param>
/// <param name="Name">The name in the format, or in C# if the format has no names.</param>
internal sealed record ShapeMember(string Id, string Name, ValueForm Form = ValueForm.Any)
{
    /// <summary>Null unless this build has the member in a class, and no converter decides what is stored.</summary>
    public JsonProperty? Property { get; init; }

    /// <summary>Whether this build's code gives the member its id.</summary>
    public bool HasExplicitId { get; init; }

    /// <summary>The names that this build's code says the member had.</summary>
    public string[] FormerNames { get; init; } = [];

    public bool Is(ShapeMember other) => (Id, Name) == (other.Id, other.Name);

    public bool IsRenamedFrom(ShapeMember past) => FormerNames.Any(name => UnstoredMembers.IsSameName(name, past.Name));
}

/// <summary>One part of an enum or of one class of a hierarchy, as this build stores it in one format.</summary>
/// <param name="Owner">The contract of the class or of a subclass; null for an enum, and for subclasses.</param>
internal sealed record TypeShape(
    Type Type, JsonObjectContract? Owner, StoredFormat Format, ShapePart Part, ShapeMember[] Members)
{
    /// <summary>Ends the type's name in the row of its subclasses.</summary>
    public const string SubclassSuffix = "(subclasses)";

    public string Name => Finding.NameOf($"{Type}");

    /// <summary>Whether the type is an enum, and something stores its names without following a rename.</summary>
    public bool HasFixedNames { get; init; }

    /// <summary>Whether the type is an enum, and something may store its names, as a key or through a converter.
    /// </summary>
    public bool StoresNames { get; init; }

    /// <summary>The names under which builds may have stored the type's rows. This build uses the first.</summary>
    public string[] Rows => RowsOf(Type, Part);

    /// <summary>Names the shape's history.</summary>
    public (StoredFormat Format, string Row) Key => (Format, Rows[0]);

    /// <summary>The same in two builds whose types give the same meaning to stored values. It is stored.</summary>
    public string Fingerprint => field ??= ChecksumOf(Members.Select(Describe));

    /// <summary>The value of the setting that accepts this build's changes of the type, and no later ones.</summary>
    public string Acceptance =>
        $"{Name}@{ChecksumOf(Members.Select(member => Describe(member) + TypeLayout.TextOf(member)))}";

    /// <summary>Whether the type is an enum, and this build stores only its names.</summary>
    public bool IsByName => Type.IsEnum && Members is [{ Form: ValueForm.Text }, ..];

    /// <summary>Whether the format may find a member by its id alone.</summary>
    public bool GoesByIds => Format is StoredFormat.Binary or StoredFormat.Other;

    /// <summary>Whether the format can give a renamed member its stored values.</summary>
    public bool FollowsRenames => Type.IsEnum ? !HasFixedNames : Format is StoredFormat.Json or StoredFormat.Binary;

    public static string[] RowsOf(Type type, ShapePart part) => [.. TypeRow.NamesOf(type).Select(name => part switch
    {
        ShapePart.Parameters => name + ClassRow.Parameters,
        ShapePart.Subclasses => name + SubclassSuffix,
        ShapePart.Layout => name + TypeLayout.Suffix,
        _ => name,
    })];

    public static TypeShape OfEnum(Type type, StoredFormat format, bool storesNumbers, bool hasFixedNames = false)
    {
        ValueForm form = storesNumbers ? ValueForm.Any : ValueForm.Text;
        IEnumerable<ShapeMember> members = TypeRow.OfEnum(type).Present.Select(member =>
            new ShapeMember(member.Value, member.Name, form) { FormerNames = FormerNamesOf(member.Name) });
        return new(type, Owner: null, format, ShapePart.Members, [.. members]) { HasFixedNames = hasFixedNames };

        // A converter stores the name in this attribute, so with it the member keeps its stored name.
        string[] FormerNamesOf(string name) => hasFixedNames
            ? [.. MemberDeclarations.Find<EnumMemberAttribute>(type, name).Select(one => one.Value).OfType<string>()]
            : MemberDeclarations.FormerNamesOf(type, name);
    }

    public static IEnumerable<TypeShape> OfClass(JsonObjectContract owner, StoredFormat format) =>
        from level in MemberIds.Levels(owner.CreatedType)
        where MemberIds.IsOwn(level)
        from part in (ShapePart[])[ShapePart.Members, ShapePart.Parameters]
        let members = ShapeMembers.Of(owner, level, format, isOfParameters: part == ShapePart.Parameters)
        select new TypeShape(MemberIds.DefinitionOf(level), owner, format, part, [.. members]);

    public static TypeShape OfSubclasses(Type type, StoredFormat format, IEnumerable<Type> subclasses) =>
        new(type, Owner: null, format, ShapePart.Subclasses,
            [.. subclasses.Select(subclass => new ShapeMember(Id: "", TypeRow.NamesOf(subclass)[0]))]);

    public static string TextOf(int id) => id.ToString(CultureInfo.InvariantCulture);

    /// <summary>The order of the texts does not count.</summary>
    public static string ChecksumOf(IEnumerable<string> texts)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(string.Join('\n', texts.Order(StringComparer.Ordinal)));
        return Convert.ToHexStringLower(SHA256.HashData(bytes), 0, 4);
    }

    private static string Describe(ShapeMember member)
    {
        IEnumerable<Type> leaves = member.Property is null ? [] : TypeRow.LeavesOf(member.Property.PropertyType!);
        IEnumerable<string> types = leaves.Where(TypeRow.IsEnumOrTime).Select(leaf => TypeRow.NamesOf(leaf)[0]);
        return string.Join(' ', [member.Id, member.Name, $"{member.Form:D}", .. types]);
    }
}
