using System.Globalization;
using System.Reflection;
using Newtonsoft.Json.Serialization;
using Orleans.Metadata;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>The names that the ids of one class have had in JSON, oldest first.</summary>
/// <param name="Class">The class's alias, or else its full name. It is in the row's key.</param>
internal sealed record ClassRow(string Class, (int Id, string Name)[] Names)
{
    /// <summary>The id of a class's own full names. A build from before a rename finds the new name by it.</summary>
    public const int OwnName = int.MinValue;

    /// <summary>The id of a value type also has this as a name, or <see cref="DefaultsMember.Nulls"/> if it is nullable.
    /// </summary>
    public const string Zero = "$zero";

    /// <summary>What the class may have been called before it got its alias. Not stored.</summary>
    public string[] OtherClasses { get; init; } = [];

    /// <summary>A row for each of the application's classes in the hierarchy. The ids of an enum are its values.</summary>
    public static ClassRow[] Of(JsonContract contract) => [.. MemberIds.Levels(contract.CreatedType)
        .Where(level => !level.Assembly.IsDefined(typeof(FrameworkPartAttribute)))
        .Select(level => Of(level, contract is JsonObjectContract owner ? MembersOf(level, owner) : ValuesOf(level)))
        .Where(row => row.Names.Length > 0)];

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

    private static ClassRow Of(Type level, IEnumerable<(int, string)> names)
    {
        string name = (level.IsGenericType ? level.GetGenericTypeDefinition() : level).FullName!;
        string[] aliases = [.. level.GetCustomAttributes<AliasAttribute>(inherit: false).Select(one => one.Alias)];
        return new(aliases.FirstOrDefault(name),
            [.. names, .. aliases.Take(1).Where(alias => alias != name).Select(_ => (OwnName, name))])
        {
            OtherClasses = aliases is [] ? [] : [name, .. aliases.Skip(1)],
        };
    }

    private static IEnumerable<(int, string)> MembersOf(Type level, JsonObjectContract contract)
    {
        foreach ((int id, string name) in MemberIds.Of(level))
        {
            if (contract.Properties.FirstOrDefault(one => !one.Ignored && one.UnderlyingName == name) is not { } member) continue;
            yield return (id, member.PropertyName!);
            // A generic class has one row for all its type arguments.
            if (member.PropertyType!.IsValueType && !level.IsGenericType)
                yield return (id, Nullable.GetUnderlyingType(member.PropertyType) is null ? Zero : DefaultsMember.Nulls);
        }
    }

    private static IEnumerable<(int, string)> ValuesOf(Type level) =>
        from value in level.GetFields(BindingFlags.Public | BindingFlags.Static)
        let number = Convert.ToDecimal(value.GetRawConstantValue(), CultureInfo.InvariantCulture)
        where Math.Abs(number) <= int.MaxValue
        select ((int)number, value.Name);
}
