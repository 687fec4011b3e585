namespace Orleans.Raft.Providers.Tests.Generated;

/// <summary>Draws a class <c>State</c> with its parts, and their next release, as C#.</summary>
/// <remarks>A member's name tells how it is compared. Orleans serializes A3, which may be renamed to B3. N3 has no id.
/// X3 is exempt: one release lacks it, or Json.NET is told to ignore it.</remarks>
internal sealed class ClassPair
{
    /// <summary>A type may become another of its row.</summary>
    private static readonly string[][] Types =
    [
        ["int", "int?", "long", "short?"], ["int", "int?"], ["bool", "bool?"], ["double", "double?", "float"],
        ["decimal", "decimal?"], ["char", "char?"], ["Guid", "Guid?"], ["DateTime", "DateTime?"], ["Level", "Level?"],
        ["string"], ["List<string>"], ["IReadOnlyList<int>"], ["HashSet<string>"], ["Dictionary<Level, int>"],
        ["ImmutableList<int>"], ["List<int>", "List<long>", "List<int?>"], ["int[]", "long[]"],
        ["Dictionary<string, int>", "Dictionary<string, long>"],
    ];

    /// <summary>@ stands for the attributes, T for the type, P for the name, _p for its field, and ~ for an initial
    /// value. Only the first seven can do without an id.</summary>
    private static readonly string[] Forms =
    [
        "@ public T P { get; set; }~", "@ public T P { get; private set; }~", "@ public T P { get; init; }~",
        "@ public T P { get; }~", "@ public T P~;", "@ public readonly T P~;",
        "private T _p~; @ public T P { get => _p; set => _p = value; }",
        "@ private T P { get; set; }~", "@ internal T P~;", "@ private readonly T _p~; public T P => _p;",
        "@ private T _p~; public T P { get => _p; set => _p = Code.Compute(value); }",
        "@ public T P { get; private set => field = Code.Compute(value); }~",
    ];

    private readonly Random _random;
    private readonly List<string>[] _shared = [[], []];
    private int _members;

    public ClassPair(int seed)
    {
        (Seed, _random) = (seed, new Random(seed));
        IsLeftToJsonNet = Chance(10);
        Sources = ["public enum Level { Low, High }\n", $"public enum Level {{ Low, {Pick(["High", "Top"])} }}\n"];
        string[] kinds = ["class", "class", "class", "record", "struct", "record struct"];
        string[][] parts = [];
        if (Chance(2))
        {
            string partKind = Pick(IsLeftToJsonNet ? kinds[..4] : kinds);
            AddClass("Part", partKind, parts);
            string[] part = partKind.Contains("struct") ? ["Part", "Part?"] : ["Part"];
            parts = [part, part, ["List<Part>"], ["Dictionary<string, Part>"]];
        }
        string kind = Pick(kinds);
        bool inherits = !kind.Contains("struct") && Chance(5);
        if (inherits) AddClass("Base", kind, parts);
        AddClass("State", kind, parts, inherits ? " : Base" : "");
        Root = IsLeftToJsonNet ? null : Pick([null, null, null, typeof(List<>), typeof(Dictionary<,>)]);
        for (int release = 0; release < 2; release++)
        {
            Sources[release] = $"namespace {Namespace} {{\n{Sources[release]}public static class Shared {{\n"
                + $"{string.Concat(_shared[release])}}} }}\n";
        }
    }

    public int Seed { get; }

    public string Namespace => $"Pair{(uint)Seed}";

    public string[] Sources { get; }

    /// <summary>The collection of <c>State</c> that is stored; null for the class itself.</summary>
    public Type? Root { get; }

    /// <summary>The manual promises less for a class with Json.NET's rarer attributes. Its states get no
    /// shared lists, inner structs or constructors that change their arguments, and the scale of a zero does not count.</summary>
    public bool IsLeftToJsonNet { get; }

    /// <summary>A stored name wins over the id. So a field with a JSON name that becomes its own getter is read from the
    /// getter's copy, which shares no list.</summary>
    public bool SharesObjects => !IsLeftToJsonNet && !string.Concat(Sources).Contains("\")] private");

    private bool Chance(int oneIn) => _random.Next(oneIn) == 0;

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];

    private void AddClass(string name, string kind, string[][] parts, string parent = "")
    {
        int count = _random.Next(1, 5);
        int positional = kind.Contains("record") && name != "Base" ? _random.Next(count + 1) : 0;
        // With ids, which are explicit or derived from the names, parameters may move and go.
        (bool derivesIds, bool marksIds) = (positional == count && Chance(3), positional > 0 && Chance(2));
        Member[] first = [.. Enumerable.Range(0, count).Select(i => Draw(parts,
            i == 0 ? 'A' : i >= positional ? Pick([.. "AAANX"]) : derivesIds || marksIds ? Pick([.. "AX"])
                : 'A') with { IsParameter = i < positional })];
        Member[] next = [.. first.Where(member => member.Letter != 'X' || Chance(2))
            .Select(member => derivesIds ? member : Change(member)),
            .. Chance(3) ? (Member[])[Draw(parts, 'X') with { IsParameter = derivesIds || (marksIds && Chance(2)) }]
            : []];
        bool optsIn = name != "Base" && parent == "" && !IsLeftToJsonNet && first.All(member => member.Letter != 'N')
            && Chance(6);
        foreach ((int release, Member[] drawn) in new[] { first, next }.Index())
        {
            Member[] members = [.. drawn.OrderBy(member => !member.IsParameter)];
            positional = members.Count(member => member.IsParameter);
            if (derivesIds || marksIds) _random.Shuffle(members.AsSpan(..positional));
            if (release > 0) _random.Shuffle(members.AsSpan(positional));
            bool hasInitials = !kind.Contains("struct") || Chance(2);
            string[] lines =
            [
                .. members[..positional].Where(_ => Chance(3))
                    .Select(member => $"public {member.Type} {member.Name} {{ get; init; }} = {Argument(member.Name)};"),
                .. members[positional..].Select(member => Declare(member, hasInitials ? Initial(member.Type, release) : null)),
                Getter(name, members[0], release, mayHaveSetter: !derivesIds),
                name != "Base" && !kind.Contains("record") && Chance(2) ? Constructor(name, members)
                    : positional == 0 && hasInitials ? $"public {name}() {{ }}" : "",
            ];
            string parameters = string.Join(", ", members[..positional]
                .Select(member =>
                    $"{(marksIds && !derivesIds ? $"[Id({member.Id})] " : "")}{member.Type} {member.Name}"));
            // [Immutable] only saves compiling a copier.
            Sources[release] += "[Immutable, GenerateSerializer"
                + (derivesIds ? "(GenerateFieldIds = GenerateFieldIds.PublicProperties)" : "")
                + (optsIn ? ", System.Runtime.Serialization.DataContract" : "")
                + (IsLeftToJsonNet ? ", JsonObject(ItemReferenceLoopHandling = 0)] " : "] ")
                + $"public {kind} {name}{(positional > 0 ? $"({parameters})" : "")}{parent} {{\n"
                + $"{string.Concat(lines.Where(line => line != "").Select(line => $"    {line}\n"))}}}\n";
        }
    }

    private Member Draw(string[][] parts, char letter)
    {
        string[] types = Pick(parts is not [] && letter != 'N' && Chance(2) ? parts : Types);
        return new(letter, _members++, types, Pick(types), Pick(letter == 'N' ? Forms[..7] : Forms));
    }

    private Member Change(Member member) => member.Letter != 'A' ? member : member with
    {
        Letter = Chance(4) ? 'B' : 'A',
        Type = Chance(2) ? Pick(member.Types) : member.Type,
        Form = Chance(3) ? Pick(Forms) : member.Form,
    };

    private string Declare(Member member, string? initial)
    {
        string attributes = member.Letter == 'N' ? "" : $"[Id({member.Id})]" + _random.Next(16) switch
        {
            0 => $"[JsonProperty(\"j{member.Id}\")]",
            1 => "[JsonProperty(DefaultValueHandling = DefaultValueHandling.Include)]",
            2 => "[JsonProperty(Order = -2)]",
            3 when member.Type == "int" => "[System.ComponentModel.DefaultValue(1)]",
            > 12 when member.Letter == 'X' => "[JsonIgnore]",
            _ => "",
        };
        string former = member.Letter == 'B' && Chance(3)
            ? $" {Pick(["", "[JsonIgnore] "])}public {member.Type} A{member.Id} => {member.Name};"
            : "";
        return member.Form.Replace(" P", $" {member.Name}").Replace(" T ", $" {member.Type} ").Replace("_p", member.Target)
            .Replace("@", attributes).Replace("~;", initial is null ? ";" : "~")
            .Replace("~", initial is null ? "" : $" = {initial};") + former;
    }

    private string? Initial(string type, int release) => Chance(3) ? null : Chance(2) ? New(type) : Share(type, release);

    private string New(string type) => $"Code.New<{type}>({_random.Next(100)})";

    private string Share(string type, int release)
    {
        _shared[release].Add($"    public static readonly {type} S{_shared[release].Count} = {New(type)};\n");
        return $"Shared.S{_shared[release].Count - 1}";
    }

    private string Getter(string owner, Member member, int release, bool mayHaveSetter) => _random.Next(8) switch
    {
        // Json.NET parses a getter's items, so there they must keep their kind.
        0 when IsLeftToJsonNet && member.Type[^1] is '>' or ']' => $"public {member.Type} Shown{member.Id} => {member.Name};",
        0 => $"public {member.Type} ShownBy{owner} => {member.Name};",
        1 => $"public List<int> ListOf{owner} => {Share("List<int>", release)};",
        2 => $"public List<int> ListOf{owner} => Code.IsDefault({member.Name}) ? new() : {Share("List<int>", release)};",
        3 => $"public int AverageOf{owner} => throw new InvalidOperationException();",
        4 when !IsLeftToJsonNet && mayHaveSetter =>
            $"public long TimeOf{owner} {{ get => Code.Clock(); set => Code.Disturb(this); }}",
        _ => "",
    };

    private string Argument(string name) => _random.Next(6) switch
    {
        0 or 1 => $"Code.Compute({name})",
        2 => $"Code.Check({name})",
        3 when !IsLeftToJsonNet => $"Code.Spoil({name})",
        _ => name,
    };

    private string Constructor(string name, Member[] members)
    {
        Member[] taken = [members[0], .. members[1..].Where(_ => !Chance(3))];
        string parameters = string.Join(", ", taken.Select(member => $"{member.Type} {member.Parameter}"));
        return $"{(Chance(5) ? "[JsonConstructor] " : "")}public {name}({parameters}{(Chance(10) ? ", byte other" : "")}) {{ "
            + $"{string.Concat(taken.Select(member => $"{member.Target} = {Argument(member.Parameter)}; "))}}}"
            + Pick(["", "", "", "", $" public {name}() {{ }}", $" public {name}(Uri other) {{ }}"]);
    }

    private sealed record Member(char Letter, int Id, string[] Types, string Type, string Form)
    {
        public bool IsParameter { get; init; }

        public string Name => $"{Letter}{Id}";

        public string Parameter => Name.ToLowerInvariant();

        public string Target => Form.Contains("_p") ? $"_{Parameter}" : Name;
    }
}
