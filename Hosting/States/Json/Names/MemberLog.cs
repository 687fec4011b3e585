using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.States;

/// <summary>What an entry of a <see cref="MemberLog"/> says. These numbers are stored.</summary>
internal enum LogEntryKind
{
    /// <summary>A build has a member with this name.</summary>
    Member,

    /// <summary>A build with this checksum of its members knows only members of earlier entries.</summary>
    Build,

    /// <summary>The former name of a member, and its next one.</summary>
    Renamed,

    /// <summary><c>[RemovedMembers]</c> has this name.</summary>
    Removed,

    /// <summary><c>[WhenReplaced]</c> keeps this member.</summary>
    Kept,

    /// <summary><c>[WhenReplaced]</c> drops this member.</summary>
    Dropped,

    /// <summary>A member whose initial value is not zero or null, and that value as JSON if it is a constant.</summary>
    InitialValue,
}

/// <summary>The members that a class has had, in the order in which builds have added them, and what those builds have
/// declared about them. An older build learns from it what a newer one means.</summary>
/// <remarks>It is stored as a <see cref="ClassRow"/>, whose ids are the kinds of the entries.</remarks>
internal sealed class MemberLog(ClassRow row)
{
    /// <summary>Ends the class's name in the row's key.</summary>
    public const string Suffix = "(log)";

    /// <summary>Stands for the initial value of a collection without items.</summary>
    public const string EmptyCollection = "[]";

    /// <summary>Separates the two texts of an entry.</summary>
    private const char Separator = '\n';

    /// <summary>The row of this build; null for a type that is not one of the application's classes.</summary>
    public static ClassRow? RowOf(JsonContract contract)
    {
        if (contract is not JsonObjectContract owner || !MemberIds.IsOwn(owner.CreatedType)) return null;

        JsonProperty[] members = [.. MembersOf(owner)];
        List<(LogEntryKind, string)> entries = [.. members.Select(one => (LogEntryKind.Member, one.PropertyName!))];
        entries.Add((LogEntryKind.Build, BuildOf(owner)));
        foreach (JsonProperty member in members)
        {
            foreach (string former in MemberDeclarations.FormerNamesOf(member.DeclaringType!, member.UnderlyingName!))
                entries.Add((LogEntryKind.Renamed, former + Separator + member.PropertyName));
        }
        entries.AddRange(UnstoredMembers.RemovedFrom(owner.CreatedType).Select(name => (LogEntryKind.Removed, name)));
        if (DeclarationOf(owner.CreatedType) is { } declared)
        {
            LogEntryKind kind = declared == NewerMembers.Keep ? LogEntryKind.Kept : LogEntryKind.Dropped;
            entries.AddRange(members.Select(member => (kind, member.PropertyName!)));
        }
        return RowOf(owner.CreatedType, entries);
    }

    /// <summary>The beginning of the log of a class that builds without a log have stored.</summary>
    public static ClassRow BeginningOf(Type type, IEnumerable<string> members) =>
        RowOf(type, [.. members.Select(name => (LogEntryKind.Member, name)), (LogEntryKind.Build, "")]);

    /// <param name="values">Each with its JSON, which is empty unless the value is a constant.</param>
    public static ClassRow InitialValuesOf(Type type, IEnumerable<(string Member, string Json)> values) =>
        RowOf(type, values.Select(value => (LogEntryKind.InitialValue, value.Member + Separator + value.Json)));

    /// <summary>The members that have values of their own.</summary>
    public static IEnumerable<JsonProperty> MembersOf(JsonObjectContract owner) => owner.Properties
        .Where(member => member.ValueProvider is StateMember && !UnstoredMembers.IsDerived(member, owner));

    /// <summary>What the class or its nearest base class declares; null if none does.</summary>
    public static NewerMembers? DeclarationOf(Type type) => MemberIds.Levels(type)
        .Select(level => level.GetCustomAttribute<WhenReplacedAttribute>()?.Members)
        .FirstOrDefault(declared => declared is not null);

    /// <summary>Whether two names belong to one member, by one rename or by several.</summary>
    public bool AreOneMember(string name, string other) =>
        NamesOf(name).Any(one => UnstoredMembers.IsSameName(one, other));

    /// <summary>Whether some build has had the member.</summary>
    public bool Has(string name) => PositionOf(name) >= 0;

    public bool IsRemoved(string name) =>
        Texts(LogEntryKind.Removed).Any(removed => UnstoredMembers.IsSameName(removed, name));

    /// <summary>Whether the first build with this member came after the first build of the given class.</summary>
    public bool IsNewer(string name, JsonObjectContract owner) =>
        PositionOf(name) > Array.IndexOf(row.Names, ((int)LogEntryKind.Build, BuildOf(owner)));

    /// <summary>Whether some build has lacked the member.</summary>
    public bool WasAdded(string name) =>
        PositionOf(name) > Array.FindIndex(row.Names, entry => entry.Id == (int)LogEntryKind.Build);

    /// <summary>What the builds with this member have declared. They may disagree.</summary>
    public IEnumerable<NewerMembers> DeclarationsOf(string name)
    {
        if (Texts(LogEntryKind.Kept).Contains(name)) yield return NewerMembers.Keep;
        if (Texts(LogEntryKind.Dropped).Contains(name)) yield return NewerMembers.Drop;
    }

    /// <summary>The member's initial values in all builds. None if that has always been zero or null.</summary>
    public IEnumerable<string> InitialValuesOf(string name) =>
        Pairs(LogEntryKind.InitialValue).Where(pair => pair.First == name).Select(pair => pair.Second);

    private static ClassRow RowOf(Type type, IEnumerable<(LogEntryKind Kind, string Text)> entries) =>
        ClassRow.Of(type, entries.Select(entry => ((int)entry.Kind, entry.Text)), Suffix);

    private static string BuildOf(JsonObjectContract owner)
    {
        IEnumerable<string?> names = MembersOf(owner).Select(one => one.PropertyName).Order(StringComparer.Ordinal);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join(Separator, names))), 0, 4);
    }

    /// <summary>Where the member was added, under any of its names; -1 if no build has had it.</summary>
    private int PositionOf(string name)
    {
        List<string> names = NamesOf(name);
        return Array.FindIndex(row.Names, entry => entry.Id == (int)LogEntryKind.Member
            && names.Exists(one => UnstoredMembers.IsSameName(one, entry.Name)));
    }

    private List<string> NamesOf(string name)
    {
        List<string> names = [name];
        for (int i = 0; i < names.Count; i++)
        {
            foreach ((string former, string next) in Pairs(LogEntryKind.Renamed))
            {
                if (UnstoredMembers.IsSameName(former, names[i]) && !names.Contains(next)) names.Add(next);
                if (UnstoredMembers.IsSameName(next, names[i]) && !names.Contains(former)) names.Add(former);
            }
        }
        return names;
    }

    private IEnumerable<string> Texts(LogEntryKind kind) =>
        row.Names.Where(entry => entry.Id == (int)kind).Select(entry => entry.Name);

    private IEnumerable<(string First, string Second)> Pairs(LogEntryKind kind) => Texts(kind)
        .Select(text => text.Split(Separator, 2))
        .Where(parts => parts.Length == 2)
        .Select(parts => (parts[0], parts[1]));
}
