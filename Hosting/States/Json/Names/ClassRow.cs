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

    /// <summary>The id of a value type also has this as a name, or <see cref="DefaultsMember.Nulls"/> if it is
    /// nullable.</summary>
    public const string Zero = "$zero";

    /// <summary>Begins the name of a property that has no value of its own, so that a build without it drops it. The
    /// name has the id <see cref="OwnName"/>, which is no member's.</summary>
    public const string Derived = "$derived:";

    /// <summary>Begins <c>$binary:ID:NAME</c>, the name of an id that only binary copies have. Like
    /// <see cref="Derived"/>, it has the id <see cref="OwnName"/>.</summary>
    public const string Binary = "$binary:";

    /// <summary>Ends the class's name in the row of its constructor's parameters.</summary>
    public const string Parameters = "()";

    /// <summary>What the class may have been called before it got its alias. Not stored.</summary>
    public string[] OtherClasses { get; init; } = [];

    /// <summary>The present names of the constructor's parameters, by the ids that rows of 0.5.0 have for them: their
    /// positions, counted down from -1. Not stored.</summary>
    public (int Id, string Name)[] Positions { get; init; } = [];

    /// <summary>The ids that the code does not give explicitly, such as a parameter's position. Not stored.</summary>
    public int[] ImplicitIds { get; init; } = [];

    /// <summary>The names in the class's <c>[RemovedMembers]</c>. Not stored.</summary>
    public string[] Removed { get; init; } = [];

    /// <summary>A row for each of the application's classes in the hierarchy. The ids of an enum are its values.
    /// </summary>
    public static ClassRow[] Of(JsonContract contract)
    {
        List<ClassRow> rows = [];
        string[] removed = [.. UnstoredMembers.RemovedFrom(contract.CreatedType)];
        foreach (Type level in MemberIds.Levels(contract.CreatedType))
        {
            if (level.Assembly.IsDefined(typeof(FrameworkPartAttribute))) continue;
            // A class that has lost all its ids still needs the names that they had.
            bool needsEmptyRows = MemberIds.IsMarked(level) && removed is not [];
            rows.AddRange(RowsOf(level, contract)
                .SkipWhile(row => row.Names is [] && !needsEmptyRows)
                .Select(row => row with { Removed = removed }));
        }
        return [.. rows];
    }

    /// <param name="suffix">Ends the class's name, in any row but its own.</param>
    public static ClassRow Of(Type level, IEnumerable<(int, string)> names, string suffix = "")
    {
        string[] aliases = AliasesOf(level);
        if (aliases is []) return new(NameOf(level) + suffix, [.. names]);

        string fullName = MemberIds.DefinitionOf(level).FullName!;
        if (suffix == "" && aliases[0] != fullName) names = names.Append((OwnName, fullName));
        return new(aliases[0] + suffix, [.. names])
        {
            OtherClasses = [.. aliases.Skip(1).Prepend(fullName).Select(other => other + suffix)],
        };
    }

    /// <summary>The <see cref="Class"/> of the class's own row.</summary>
    public static string NameOf(Type level) => AliasesOf(level).FirstOrDefault(MemberIds.DefinitionOf(level).FullName!);

    /// <summary>Gives a <see cref="Binary"/> name its member's id.</summary>
    public static (int Id, string Name) MemberOf((int Id, string Name) entry)
    {
        bool isBinary = entry.Id == OwnName && entry.Name.StartsWith(Binary, StringComparison.Ordinal);
        if (!isBinary || entry.Name.Split(':', 3) is not [_, var number, var name]) return entry;
        return int.TryParse(number, CultureInfo.InvariantCulture, out int id) ? (id, name) : entry;
    }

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

    /// <summary>Leaves out each implicit id that the stored row has for another member. Every build takes two names
    /// of one id for one member, so an older build would mix their values up.</summary>
    public ClassRow WithoutTakenIds(ClassRow stored)
    {
        return this with { Names = Array.FindAll(Names, own => !IsTaken(own)) };

        bool IsTaken((int Id, string Name) own) => ImplicitIds.Contains(own.Id)
            && stored.Names.Any(other => other.Id == own.Id && IsOtherMember(other));

        bool IsOtherMember((int Id, string Name) other)
        {
            if (other.Name.StartsWith('$') || Names.Contains(other)) return false;
            bool hasMoved = Names.Any(own => own.Name == other.Name);
            return hasMoved || Removed.Any(name => UnstoredMembers.IsSameName(name, other.Name));
        }
    }

    private static string[] AliasesOf(Type level) =>
        [.. level.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias)];

    private static ClassRow[] RowsOf(Type level, JsonContract contract)
    {
        if (contract is JsonObjectContract owner) return [ParameterRowOf(level, owner), MemberRowOf(level, owner)];
        if (!level.IsEnum) return [Of(level, BinaryNamesOf(level, contract: null))];

        // Reflection does not show whether the code gives a number explicitly.
        (int Id, string Name)[] values = [.. ValuesOf(level)];
        return [Of(level, values) with { ImplicitIds = [.. values.Select(value => value.Id)] }];
    }

    private static ClassRow ParameterRowOf(Type level, JsonObjectContract contract)
    {
        MemberId[] parameters = Array.FindAll(MemberIds.Of(level), member => member.IsParameter);
        return Of(level, NamesOf(parameters, level, contract), Parameters) with
        {
            ImplicitIds = [.. parameters
                .Where(parameter => !MemberDeclarations.HasExplicitId(level, parameter.Name))
                .Select(parameter => parameter.Id)],
        };
    }

    private static ClassRow MemberRowOf(Type level, JsonObjectContract contract)
    {
        MemberId[] ids = MemberIds.Of(level);
        IEnumerable<(int, string)> members = NamesOf(ids.Where(member => !member.IsParameter), level, contract);
        IEnumerable<(int, string)> derived = contract.Properties
            .Where(member => member.DeclaringType == level && ids is not [])
            .Where(member => UnstoredMembers.IsDerived(member, contract))
            .Select(member => (OwnName, Derived + member.PropertyName));
        return Of(level, [.. members, .. derived, .. BinaryNamesOf(level, contract)]) with
        {
            Positions = [.. PositionsOf(level, contract)],
        };
    }

    private static IEnumerable<(int Id, string Name)> PositionsOf(Type level, JsonObjectContract contract)
    {
        ConstructorInfo? primary = level.GetConstructors(StateContracts.Declared).FirstOrDefault();
        foreach (ParameterInfo parameter in primary?.GetParameters() ?? [])
        {
            bool hasId = MemberIds.Of(level).Any(member => member.IsParameter && member.Name == parameter.Name);
            if (hasId && FindStored(parameter.Name!, contract) is { } member)
                yield return (-1 - parameter.Position, member.PropertyName!);
        }
    }

    private static JsonProperty? FindStored(string name, JsonObjectContract contract) =>
        contract.Properties.FirstOrDefault(member => !member.Ignored && member.UnderlyingName == name);

    private static IEnumerable<(int Id, string Name)> NamesOf(
        IEnumerable<MemberId> ids, Type level, JsonObjectContract contract)
    {
        foreach ((int id, string name, _) in ids)
        {
            if (FindStored(name, contract) is not { } member) continue;
            yield return (id, member.PropertyName!);
            // A generic class has one row for all its type arguments.
            if (member.PropertyType!.IsValueType && !level.IsGenericType)
                yield return (id,
                    Nullable.GetUnderlyingType(member.PropertyType) is null ? Zero : DefaultsMember.Nulls);
        }
    }

    /// <summary>Names the members that only a binary copy has.</summary>
    /// <param name="contract">Null if the JSON has no members, as for a collection.</param>
    private static IEnumerable<(int, string)> BinaryNamesOf(Type level, JsonObjectContract? contract)
    {
        foreach (MemberId member in MemberIds.Of(level).Where(member => !member.IsParameter))
        {
            if (contract is not null && FindStored(member.Name, contract) is not null) continue;
            // A binary copy has an ignored field only if a property shows it, so the field gets that property's name.
            string? name = contract is null ? member.Name : FindShowing(member.Name, contract)?.PropertyName;
            if (name is not null) yield return (OwnName, $"{Binary}{member.Id}:{name}");
        }
    }

    private static JsonProperty? FindShowing(string field, JsonObjectContract contract) =>
        contract.Properties.FirstOrDefault(member => !member.Ignored
            && field.TrimStart('_').Equals(member.UnderlyingName?.TrimStart('_'), StringComparison.OrdinalIgnoreCase));

    private static IEnumerable<(int, string)> ValuesOf(Type level) =>
        from value in level.GetFields(BindingFlags.Public | BindingFlags.Static)
        let number = Convert.ToDecimal(value.GetRawConstantValue(), CultureInfo.InvariantCulture)
        where Math.Abs(number) <= int.MaxValue
        select ((int)number, value.Name);
}
