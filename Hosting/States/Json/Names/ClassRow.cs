using System.Globalization;
using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;
using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>The names that the ids of one class have had in JSON, oldest first.</summary>
/// <param name="Class">The class's alias, or else its full name. It is in the row's key.</param>
internal sealed record ClassRow(string Class, (int Id, string Name)[] Names)
{
    /// <summary>The id of a class's own full names. A build from before a rename finds the new name by it.</summary>
    public const int OwnName = int.MinValue;

    /// <summary>The id of a value type also has this as a name, or <see cref="DefaultsMember.Nulls"/> if it is nullable.
    /// </summary>
    public const string Zero = "$zero";

    /// <summary>Begins the name of a property that has no value of its own, so that a build without it drops it. The
    /// name has the id <see cref="OwnName"/>, which 0.7.0 takes for no member's.</summary>
    public const string Derived = "$derived:";

    /// <summary>Begins <c>$binary:ID:NAME</c>, the name of an id that only binary copies have. Like
    /// <see cref="Derived"/>, it has the id <see cref="OwnName"/>.</summary>
    public const string Binary = "$binary:";

    /// <summary>Ends the class's name in the row of its constructor's parameters.</summary>
    public const string Parameters = "()";

    /// <summary>What the class may have been called before it got its alias. Not stored.</summary>
    public string[] OtherClasses { get; init; } = [];

    /// <summary>The present names of the constructor's parameters, by the ids that 0.5.0 gave them. Not stored.
    /// </summary>
    public (int Id, string Name)[] Positions { get; init; } = [];

    /// <summary>A row for each of the application's classes in the hierarchy. The ids of an enum are its values.</summary>
    public static ClassRow[] Of(JsonContract contract) => [.. MemberIds.Levels(contract.CreatedType)
        .Where(level => !level.Assembly.IsDefined(typeof(FrameworkPartAttribute)))
        .SelectMany(level =>
            (contract is JsonObjectContract owner ? RowsOf(level, owner)
                : [Of(level, level.IsEnum ? ValuesOf(level) : BinaryNamesOf(level, null))])
            // A class that has lost all its ids still needs their names.
            .SkipWhile(row => row.Names is []
                && !(MemberIds.IsMarked(level) && UnstoredMembers.RemovedFrom(contract.CreatedType).Any())))];

    /// <summary>The <see cref="Class"/> of the class's own row.</summary>
    public static string NameOf(Type level) => AliasesOf(level).FirstOrDefault(MemberIds.DefinitionOf(level).FullName!);

    /// <summary>Gives a <see cref="Binary"/> name its member's id.</summary>
    public static (int Id, string Name) MemberOf((int Id, string Name) entry) =>
        entry.Id == OwnName && entry.Name.StartsWith(Binary, StringComparison.Ordinal)
        && entry.Name.Split(':', 3) is [_, var number, var name]
        && int.TryParse(number, CultureInfo.InvariantCulture, out int id) ? (id, name) : entry;

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static ClassRow Decode(string name, ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) => new(name,
        RowFormat.Read(key, row, reader => reader.ReadList(one => (one.ReadInt32(), one.ReadString()))));

    public byte[] Encode() => RowFormat.Write(writer => writer.WriteList(Names, member =>
    {
        writer.Write(member.Id);
        writer.Write(member.Name);
    }));

    /// <summary>Invariant: names are only ever added, so silos of different builds agree on the row.</summary>
    public ClassRow With(ClassRow other) => this with { Names = [.. Names.Union(other.Names)] };

    private static string[] AliasesOf(Type level) =>
        [.. level.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias)];

    private static ClassRow Of(Type level, IEnumerable<(int, string)> names, string suffix = "")
    {
        string name = MemberIds.DefinitionOf(level).FullName!;
        string[] aliases = AliasesOf(level);
        return new(NameOf(level) + suffix,
            [.. names, .. aliases.Take(1).Where(alias => alias != name && suffix == "").Select(_ => (OwnName, name))])
        {
            OtherClasses = aliases is [] ? [] : [.. aliases.Skip(1).Prepend(name).Select(other => other + suffix)],
        };
    }

    /// <summary>Up to 0.5.0, the class's own row has the position of each parameter, counted down from -1. It still
    /// gets those that are the ids too, so that such a silo follows a rename.</summary>
    private static ClassRow[] RowsOf(Type level, JsonObjectContract contract)
    {
        ILookup<bool, MemberId> byIsParameter = MemberIds.Of(level).ToLookup(member => member.IsParameter);
        ParameterInfo[] primary = level.GetConstructors(StateContracts.Declared).FirstOrDefault()?.GetParameters()
            ?? [];
        IEnumerable<MemberId> positions =
            byIsParameter[true].Where(one => primary.ElementAtOrDefault(one.Id)?.Name == one.Name)
            .Select(one => one with { Id = -1 - one.Id });
        IEnumerable<MemberId> all = primary.Where(one => byIsParameter[true].Any(member => member.Name == one.Name))
            .Select(one => new MemberId(-1 - one.Position, one.Name!));
        IEnumerable<(int, string)> derived = contract.Properties
            .Where(one => one.DeclaringType == level && byIsParameter.Count > 0)
            .Where(one => UnstoredMembers.IsDerived(one, contract))
            .Select(one => (OwnName, Derived + one.PropertyName));
        IEnumerable<(int, string)> named = NamesOf([.. byIsParameter[false], .. positions], level, contract);
        ClassRow own = Of(level, [.. named, .. derived, .. BinaryNamesOf(level, contract)]) with
        {
            Positions = [.. NamesOf(all, level, contract)
                .Where(one => one.Name is not (Zero or DefaultsMember.Nulls))],
        };
        return [Of(level, NamesOf(byIsParameter[true], level, contract), Parameters), own];
    }

    private static IEnumerable<(int Id, string Name)> NamesOf(
        IEnumerable<MemberId> ids, Type level, JsonObjectContract contract)
    {
        foreach ((int id, string name, _) in ids)
        {
            if (contract.Properties.FirstOrDefault(one => !one.Ignored && one.UnderlyingName == name) is not { } member) continue;
            yield return (id, member.PropertyName!);
            // A generic class has one row for all its type arguments.
            if (member.PropertyType!.IsValueType && !level.IsGenericType)
                yield return (id, Nullable.GetUnderlyingType(member.PropertyType) is null ? Zero : DefaultsMember.Nulls);
        }
    }

    /// <summary>A binary copy has an ignored field only if a property shows it, so the field gets that name.</summary>
    /// <param name="contract">Null if the JSON has no members, as for a collection.</param>
    private static IEnumerable<(int, string)> BinaryNamesOf(Type level, JsonObjectContract? contract) =>
        from id in MemberIds.Of(level)
        let stored = contract?.Properties.Where(one => !one.Ignored)
        where !id.IsParameter && stored?.Any(one => one.UnderlyingName == id.Name) != true
        let name = stored is null ? id.Name : stored.FirstOrDefault(one => id.Name.TrimStart('_')
            .Equals(one.UnderlyingName?.TrimStart('_'), StringComparison.OrdinalIgnoreCase))?.PropertyName
        where name is not null
        select (OwnName, $"{Binary}{id.Id}:{name}");

    private static IEnumerable<(int, string)> ValuesOf(Type level) =>
        from value in level.GetFields(BindingFlags.Public | BindingFlags.Static)
        let number = Convert.ToDecimal(value.GetRawConstantValue(), CultureInfo.InvariantCulture)
        where Math.Abs(number) <= int.MaxValue
        select ((int)number, value.Name);
}
