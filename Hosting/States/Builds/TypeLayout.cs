using System.Collections;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Describes a class as a whole: its base classes, and the declared type of each member, inherited or not.
/// </summary>
/// <remarks>The shape of a layout has these texts in the place of ids. They are stored.</remarks>
internal static class TypeLayout
{
    /// <summary>Ends the class's name in the row of its layout.</summary>
    public const string Suffix = "(layout)";

    /// <summary>Names the entry that has the base classes, the nearest first.</summary>
    public const string Bases = "(bases)";

    /// <summary>Names the entry that has the class's full name, for a serializer that may know no aliases.</summary>
    public const string FullName = "(name)";

    private const char Reference = 'r', Value = 'v', NullableValue = 'n', Set = 's';

    /// <param name="parts">The shapes of one class and of its base classes.</param>
    public static TypeShape Of(TypeShape[] parts)
    {
        JsonObjectContract owner = parts[0].Owner!;
        IEnumerable<string> names = BasesOf(owner).Select(type => TypeRow.NamesOf(type)[0]);
        var bases = new ShapeMember(string.Join(TypeRow.Separator, names), Bases);
        IEnumerable<ShapeMember> members =
            parts.SelectMany(part => part.Members).Select(EntryOf).DistinctBy(entry => (entry.Id, entry.Name));
        Type created = MemberIds.DefinitionOf(owner.CreatedType);
        if (parts[0].Format == StoredFormat.Other) members = members.Append(new(created.FullName!, FullName));
        return new(created, owner, parts[0].Format, ShapePart.Layout, [bases, .. members]);
    }

    public static Type[] BasesOf(JsonObjectContract owner) =>
        [.. MemberIds.Levels(owner.CreatedType).Skip(1).Select(MemberIds.DefinitionOf)];

    public static ShapeMember EntryOf(ShapeMember member) => new(TextOf(member), member.Name);

    /// <summary>The nesting of a member's type, and then its leaves. Empty if the type is not compared.</summary>
    public static string TextOf(ShapeMember member) => member.Property?.PropertyType is { } type
        ? NestingOf(type) + TypeRow.Separator + TypeRow.ValueOf(type)
        : "";

    /// <summary>Judges all of a changed type but its leaves, which <see cref="ValueChanges"/> compares.</summary>
    /// <param name="stored">The <see cref="TextOf"/> the member in an earlier build.</param>
    /// <returns>Null if every stored value can be read.</returns>
    public static string? WhyUnreadable(string stored, Type declared, StoredFormat format)
    {
        if (stored == "" || declared == typeof(object)) return null;

        string before = stored.Split(TypeRow.Separator)[0];
        string now = NestingOf(declared);
        if (WithoutKinds(before) != WithoutKinds(now))
            return $"its stored values have another type. {ValueChanges.HowToChange}";

        // Only the default JSON notices when a set drops duplicates. A rollback turns a list into a set again.
        if (format != StoredFormat.Json && before.Zip(now).Any(kinds => kinds is (Set, not Set) or (not Set, Set)))
            return $"it changes between a list and a set, which would drop duplicates. {ValueChanges.HowToChange}";

        bool losesNull = before.Zip(now).Contains((NullableValue, Value));
        return losesNull ? $"it was nullable, and a stored null would read as zero. {ValueChanges.HowToChange}" : null;
    }

    private static string WithoutKinds(string nesting) =>
        nesting.Replace(NullableValue, Value).Replace(Reference, Value).Replace(Set, Value);

    /// <summary>A letter for each type, and brackets around the types inside it. <c>List&lt;int?&gt;</c> is
    /// <c>r[n]</c>, and <c>Dictionary&lt;string, int&gt;</c> is <c>r{rv}</c>.</summary>
    private static string NestingOf(Type declared)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        char kind = type != declared ? NullableValue
            : type.IsValueType ? Value
            : StoredDuplicates.IsSet(type) ? Set
            : Reference;
        if (type.IsArray)
            return $"{kind}[{new string(',', type.GetArrayRank() - 1)}{NestingOf(type.GetElementType()!)}]";
        if (!type.IsGenericType || type.IsEnum) return $"{kind}";

        string inner = string.Concat(type.GenericTypeArguments.Select(NestingOf));
        if (type.GetInterfaces().Append(type).Any(IsDictionary)) return $"{kind}{{{inner}}}";
        return type.IsAssignableTo(typeof(IEnumerable)) ? $"{kind}[{inner}]" : $"{kind}<{inner}>";
    }

    private static bool IsDictionary(Type type)
    {
        Type definition = MemberIds.DefinitionOf(type);
        return definition == typeof(IDictionary<,>) || definition == typeof(IReadOnlyDictionary<,>);
    }
}
