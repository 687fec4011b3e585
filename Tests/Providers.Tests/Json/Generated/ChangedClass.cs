using Orleans.Raft.States;

namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Draws a class <c>State</c> and an ordinary change of it, as the C# of two builds. The code does not always
/// say what the change means, but this model knows it.</summary>
internal sealed class ChangedClass
{
    public const string MoveNamespace = "move namespace", MoveAssembly = "move assembly";

    private readonly Random _random;
    private readonly string _kind;

    /// <remarks>What the caller leaves out is drawn. The two moves are not, because only a silo judges them.</remarks>
    public ChangedClass(int seed, StoredFormat? format = null, bool? isEvent = null, string? change = null,
        bool? isDeclared = null)
    {
        (Seed, _random) = (seed, new Random(seed));
        Format = format
            ?? Pick(StoredFormat.Json, StoredFormat.Json, StoredFormat.Binary, StoredFormat.Text, StoredFormat.Other);
        IsEvent = isEvent ?? _random.Next(4) == 0;
        IsDeclared = isDeclared ?? _random.Next(2) == 0;
        _kind = Format == StoredFormat.Binary ? Pick("record", "ids") : Pick("record", "ids", "plain");
        WhenReplaced = Pick(null, "Keep", "Drop");
        Change = change ?? Pick("add", "remove", "rename", "replace", "swap", "insert", "set", "widen", "rename role",
            "replace role", "insert role", "add role");

        List<Member> members = [new("Name", 0), new("Debt", 1), new("Items", 2, "List<int>"), new("Role", 3, "Role")];
        List<Member> roles = [new("Guest", 0), new("Member", 1), new("Banned", 2)];
        Old = new([.. members], [.. roles]);
        (string? removed, string? removedRole) = Apply(members, roles);
        New = new([.. members], [.. roles]) { Removed = removed, RemovedRole = removedRole };
    }

    public int Seed { get; }

    public StoredFormat Format { get; }

    /// <summary>An event is written once. Anything else is a state or a journal's value, which builds write again.
    /// </summary>
    public bool IsEvent { get; }

    public string Change { get; }

    /// <summary>Whether the new build's code has the attribute that describes the change.</summary>
    public bool IsDeclared { get; }

    /// <summary>What the new build declares; null for nothing.</summary>
    public string? WhenReplaced { get; }

    public Version Old { get; }

    public Version New { get; }

    /// <summary>Whether the manual promises that the new build starts.</summary>
    public bool MustStart => (Change, Format) switch
    {
        ("add role" or "widen" or MoveAssembly, _) => true,
        (_, StoredFormat.Other) => Change == "add" && _kind != "record",
        (MoveNamespace, _) => IsDeclared,
        ("add", not StoredFormat.Binary) => true,
        ("swap" or "insert", not StoredFormat.Binary) => true,
        ("remove" or "set", StoredFormat.Json) => true,
        ("remove" or "rename" or "rename role", _) => IsDeclared && (Change != "remove" || _kind != "record"),
        ("replace", not StoredFormat.Binary) => IsDeclared,
        _ => false,
    };

    public string Namespace => $"Changed{(uint)Seed}";

    public string NamespaceOf(Version build) =>
        build == New && Change == MoveNamespace ? $"Moved{(uint)Seed}" : Namespace;

    public string AssemblyOf(Version build) =>
        build == New && Change == MoveAssembly ? $"Project{(uint)Seed}" : $"Build{(uint)Seed}";

    public string SourceOf(Version build)
    {
        string attributes = (_kind == "plain" ? "" : "[Immutable, GenerateSerializer] ") + AliasOf(build, "State")
            + (build.Removed is null ? "" : $"[RemovedMembers(\"{build.Removed}\")] ")
            + (build == New && WhenReplaced is not null ? $"[WhenReplaced(NewerMembers.{WhenReplaced})] " : "");
        string state = _kind == "record"
            ? $"public record State({string.Join(", ", build.Members.Select(ParameterOf))});"
            : $"public class State {{ {string.Concat(build.Members.Select(PropertyOf))}}}";
        string roles = string.Join(", ", build.Roles.Select(
            role => (role.Former is null ? "" : $"[RenamedFrom(\"{role.Former}\")] ") + role.Name));
        string ofRoles = build.RemovedRole is null ? "" : $"[RemovedMembers(\"{build.RemovedRole}\")] ";
        return $"namespace {NamespaceOf(build)} {{\n{attributes}{state}\n"
            + $"{ofRoles}{AliasOf(build, "Role")}public enum Role {{ {roles} }}\n}}\n";
    }

    public override string ToString() =>
        $"{Change} in {Format}{(IsEvent ? ", as an event" : "")}:\n{SourceOf(Old)}{SourceOf(New)}";

    /// <summary>In the binary format, a class needs its alias before it moves.</summary>
    private string AliasOf(Version build, string type)
    {
        bool hasAlias = Change == MoveNamespace && IsDeclared && (build == New || Format == StoredFormat.Binary);
        return hasAlias ? $"[Alias(\"{Namespace}.{type}\")] " : "";
    }

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    /// <returns>The names that the code declares as removed.</returns>
    private (string? Member, string? Role) Apply(List<Member> members, List<Member> roles)
    {
        switch (Change)
        {
            case "add": members.Add(new("Limit", 4) { Initial = Pick(0, 100) }); break;
            case "insert": members.Insert(1, new("Limit", 4)); break;
            case "remove": members.RemoveAt(1); break;
            case "replace": members[1] = new("Credit", 4); break;
            case "rename": members[1] = members[1] with { Name = "Owed", Former = IsDeclared ? "Debt" : null }; break;
            case "swap": members.Reverse(0, 2); break;
            case "set": members[2] = members[2] with { Type = "HashSet<int>" }; break;
            case "widen": members[1] = members[1] with { Type = "long" }; break;
            case MoveNamespace or MoveAssembly: break;
            case "add role": roles.Add(new("Admin", 3)); break;
            case "insert role": roles.Insert(1, new("Admin", 3)); break;
            case "replace role": roles[2] = new("Admin", 3); break;
            default: roles[2] = roles[2] with { Name = "Blocked", Former = IsDeclared ? "Banned" : null }; break;
        }
        return (IsDeclared && Change is "remove" or "replace" ? "Debt" : null,
            IsDeclared && Change == "replace role" ? "Banned" : null);
    }

    private string ParameterOf(Member member) =>
        $"{RenameOf(member, "property: ")}{member.Type} {member.Name}"
        + (member.Initial == 0 ? "" : $" = {member.Initial}");

    private string PropertyOf(Member member) =>
        $"{(_kind == "ids" ? $"[Id({member.Meaning})] " : "")}{RenameOf(member, "")}public {member.Type} {member.Name} "
        + $"{{ get; set; }} {(member.Initial == 0 ? "" : $"= {member.Initial}; ")}";

    private string RenameOf(Member member, string target) => member.Former is null ? ""
        : Format == StoredFormat.Text
            ? $"[{target}System.Text.Json.Serialization.JsonPropertyName(\"{member.Former}\")] "
        : $"[RenamedFrom(\"{member.Former}\")] ";

    /// <param name="Meaning">The same in both builds if the member is the same.</param>
    public sealed record Member(string Name, int Meaning, string Type = "int")
    {
        public string? Former { get; init; }

        public int Initial { get; init; }
    }

    public sealed record Version(Member[] Members, Member[] Roles)
    {
        public string? Removed { get; init; }

        public string? RemovedRole { get; init; }
    }
}
