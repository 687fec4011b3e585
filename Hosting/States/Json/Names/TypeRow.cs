using System.Globalization;
using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>
/// What a state's stored values mean, where the values themselves do not show it. An enum's row has the number of each
/// name. A class's row has the types inside each member. A start and a rehearsal read them.
/// </summary>
/// <param name="Type">The type's alias, or else its full name. It is in the row's key.</param>
/// <param name="Present">What the latest build says, and what earlier builds say without contradicting it.</param>
/// <param name="Former">What a later build has contradicted.</param>
internal sealed record TypeRow(string Type, bool IsEnum, (string Name, string Value)[] Present,
    (string Name, string Value)[] Former)
{
    /// <summary>Separates the names of types in a member's value.</summary>
    public const char Separator = '\n';

    public static string PrefixOf(string service) => ProviderKeys.Prefix("types", service);

    /// <summary>The names under which a build may have stored a type's row. This build uses the first.</summary>
    public static string[] NamesOf(Type type) =>
        [.. type.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias),
            type.FullName ?? type.Name];

    /// <summary>The types that remain of a type without its arrays and generic types, in the order of its name.
    /// </summary>
    public static IEnumerable<Type> LeavesOf(Type type) => type.IsArray ? LeavesOf(type.GetElementType()!)
        : type.IsGenericType && !type.IsEnum ? type.GenericTypeArguments.SelectMany(LeavesOf)
        : [type];

    /// <summary>What a class's row has for a member of this type.</summary>
    public static string ValueOf(Type type) => string.Join(Separator, LeavesOf(type).Select(leaf => NamesOf(leaf)[0]));

    public static bool IsOwnEnum(Type type) => type.IsEnum && MemberIds.IsOwn(type);

    public static Int128 NumberOf(object value) => (Int128)Convert.ToDecimal(value, CultureInfo.InvariantCulture);

    public static string TextOf(Int128 number) => number.ToString(CultureInfo.InvariantCulture);

    public static TypeRow OfEnum(Type type) => new(NamesOf(type)[0], IsEnum: true,
        [.. type.GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(member => (member.Name, TextOf(NumberOf(member.GetRawConstantValue()!))))], []);

    /// <summary>The rows of a class, of its base classes, and of the enums in their members. A generic class has no
    /// row: the member that holds it has its type arguments.</summary>
    public static IEnumerable<TypeRow> OfClass(JsonObjectContract contract)
    {
        JsonProperty[] members = [.. contract.Properties.Where(member =>
            member is { Ignored: false, PropertyType: { }, DeclaringType: { }, ValueProvider: StateMember })];
        IEnumerable<TypeRow> classes =
            from member in members
            where !member.DeclaringType!.IsGenericType && MemberIds.IsOwn(member.DeclaringType)
            group (member.PropertyName!, ValueOf(member.PropertyType!)) by member.DeclaringType! into level
            select new TypeRow(NamesOf(level.Key)[0], IsEnum: false, [.. level], []);
        return members.SelectMany(member => LeavesOf(member.PropertyType!)).Where(IsOwnEnum).Distinct().Select(OfEnum)
            .Concat(classes);
    }

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static TypeRow Decode(string type, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row,
            reader => new TypeRow(type, reader.ReadBoolean(), ReadPairs(reader), ReadPairs(reader)));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.Write(IsEnum);
        foreach ((string, string)[] pairs in new[] { Present, Former })
        {
            writer.WriteList<(string Name, string Value)>(pairs, pair =>
            {
                writer.Write(pair.Name);
                writer.Write(pair.Value);
            });
        }
    });

    /// <summary>Whether the row already says what a build says. Builds that only add members then never take turns in
    /// writing it.</summary>
    public bool Covers(TypeRow build) => IsEnum == build.IsEnum && !build.Present.Except(Present).Any();

    /// <summary>The row after a build has run. A removed member stays, because states may still have its number.
    /// </summary>
    public TypeRow After(TypeRow build)
    {
        if (IsEnum != build.IsEnum) return build;
        (string, string)[] present = [.. build.Present, .. Present.Where(old =>
            !build.Present.Any(now => now.Name == old.Name || (IsEnum && now.Value == old.Value)))];
        return this with { Present = present, Former = [.. Former.Union(Present).Except(present)] };
    }

    /// <summary>Whether a stored value does not show all of its meaning.</summary>
    public static bool IsEnumOrTime(Type leaf) =>
        IsOwnEnum(leaf) || leaf == typeof(DateTime) || leaf == typeof(DateTimeOffset);

    private static (string, string)[] ReadPairs(BinaryReader reader) =>
        reader.ReadList(one => (one.ReadString(), one.ReadString()));
}
