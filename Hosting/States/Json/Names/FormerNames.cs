using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>Finds the present name of a member that another build of one class has stored. Thread-safe.</summary>
internal sealed class FormerNames
{
    /// <summary>A class with extension data can meet any number of names.</summary>
    private const int MostLookups = 1024;

    private readonly Dictionary<(string Class, int Id), string> _byId = [];

    // The names that were looked up in the store. Null stands for a member that is gone.
    private readonly ConcurrentDictionary<string, string?> _settled = new();
    private readonly ConcurrentDictionary<string, bool> _guessed = new();
    private readonly MemberNames _names;
    private readonly bool _takesAnyName;
    private readonly ClassRow? _ownLog;
    private readonly string[] _members;
    private volatile ClassRow[] _stored = [];
    private volatile MemberLog? _log;

    public FormerNames(JsonContract contract, MemberNames names)
    {
        _names = names;
        names.WarnOfUnknownIds(contract.CreatedType);
        (Rows, _takesAnyName) = (ClassRow.Of(contract), contract is JsonObjectContract { ExtensionDataSetter: not null });
        _ownLog = MemberLog.RowOf(contract);
        _members = contract is JsonObjectContract members
            ? [.. MemberLog.MembersOf(members).Select(member => member.PropertyName!)]
            : [];
        if (_ownLog is not null) names.Add(_ownLog);
        foreach (ClassRow row in Rows)
        {
            foreach ((int id, string name) in row.Names.Where(one => one.Id != ClassRow.OwnName && !IsKind(one.Name)))
                _byId[(row.Class, id)] = name;
            names.Add(row);
        }
        if (contract is JsonObjectContract owner) names.Types.Add(owner);
        else names.Types.AddEnum(contract.CreatedType);
    }

    /// <summary>The present names of the ids, for the class and each of its base classes.</summary>
    public ClassRow[] Rows { get; }

    public IEnumerable<string> Present => _byId.Values;

    /// <summary>All names that the ids have had, oldest first. Needs the loaded rows.</summary>
    public IEnumerable<(string Class, int Id, string Name)> Members =>
        from row in _stored
        from member in row.Names.Select(ClassRow.MemberOf)
        where member.Id >= 0 && !IsKind(member.Name)
        select (row.Class, member.Id, member.Name);

    public bool IsLoaded => _stored.Length == Rows.Length;

    /// <summary>Null until the rows are loaded, and for a type that is not one of the application's classes.</summary>
    public MemberLog? Log => _log;

    /// <param name="isCurrent">Whether the rows were loaded after the state that has the name.</param>
    /// <param name="present">The name of the member that has the stored name's id; null if none has.</param>
    /// <returns>False if the rows must be loaded first.</returns>
    public bool TryFind(string name, bool isCurrent, out string? present)
    {
        if (_settled.TryGetValue(name, out present)) return true;
        bool hasRows = Rows is not [] || _ownLog is not null;
        if (!hasRows || (_takesAnyName && _settled.Count >= MostLookups)) return true;
        if (isCurrent) present = _settled.GetOrAdd(name, FindRenamed(name));
        return isCurrent;
    }

    public async Task LoadAsync(CancellationToken token)
    {
        if (_ownLog is not null) _log = new((await _names.ReadAsync(_ownLog, token)).With(_ownLog));
        ClassRow[] stored = _stored =
            await Together.AllAsync(Rows.Select(async own => (await _names.ReadAsync(own, token)).With(own)));
        foreach ((_, string name) in stored.SelectMany(row => row.Names))
        {
            _settled[name] = _names.TakesPositionsForIds
                ? stored.Select(row => NameAtPositionOf(name, row)).FirstOrDefault(present => present is not null)
                : FindRenamed(name) ?? Find(name, stored) ?? Guess(name, stored);
        }
    }

    /// <summary>Whether the member could not be null when its type was first stored. Needs the loaded rows.</summary>
    public bool WasZero(string present) => _stored.Any(row =>
        Array.Find(row.Names, one => IsKind(one.Name) && row.Names.Contains((one.Id, present))).Name == ClassRow.Zero);

    /// <summary>How many ids the name has had in one class. Needs the loaded rows.</summary>
    public int CountIds(string name) => _stored.Select(row => IdsOf(name, row).Count()).DefaultIfEmpty().Max();

    /// <summary>Whether other builds have only computed the name's value. Needs the loaded rows.</summary>
    public bool IsDerived(string name) =>
        CountIds(name) == 0 && _stored.Any(row => row.Names.Contains((ClassRow.OwnName, ClassRow.Derived + name)));

    /// <summary>Whether only its position leads from the stored name to its member.</summary>
    public bool IsGuessed(string name) => _guessed.ContainsKey(name);

    private static bool IsKind(string name) => name is ClassRow.Zero or DefaultsMember.Nulls;

    private static IEnumerable<int> IdsOf(string name, ClassRow row) =>
        row.Names.Where(one => one.Name == name).Select(one => one.Id);

    private static bool HasParameterId(string name, ClassRow[] stored) => stored.Any(row =>
        row.Class.EndsWith(ClassRow.Parameters, StringComparison.Ordinal) && IdsOf(name, row).Any());

    /// <summary>The parameter that now has the position which 0.5.0 has stored for a name.</summary>
    private static string? NameAtPositionOf(string name, ClassRow row) =>
        Array.Find(row.Positions, one => row.Names.Contains((one.Id, name))).Name;

    /// <summary>Follows a parameter that is renamed by the first build after 0.5.0. Its position counts only if no
    /// parameter was added, removed or moved.</summary>
    private static string? FindReplacement(string name, ClassRow row)
    {
        (int Id, string Name)[] former = [.. row.Names.Where(one => one.Id is < 0 and not ClassRow.OwnName)];
        bool hasSamePositions = former.Select(one => one.Id).ToHashSet().SetEquals(row.Positions.Select(one => one.Id))
            && row.Positions.All(now => former.All(one => one.Name != now.Name || one.Id == now.Id));
        return hasSamePositions && NameAtPositionOf(name, row) is { } present && !IsKind(name)
            && !IdsOf(present, row).Any() ? present : null;
    }

    /// <summary>Follows the <c>[RenamedFrom]</c> of any build.</summary>
    private string? FindRenamed(string name) => _members.Contains(name)
        ? null
        : Array.Find(_members, member => _log?.AreOneMember(name, member) == true);

    /// <summary>Follows a name's latest id. The position of a parameter does not count once its id is known.</summary>
    private string? Find(string name, ClassRow[] stored)
    {
        foreach ((ClassRow own, ClassRow row) in Rows.Zip(stored))
        {
            if (IdsOf(name, row).Where(id => id >= 0 || !HasParameterId(name, stored)).ToArray() is not [.., int id])
                continue;
            string? present = _byId.GetValueOrDefault((row.Class, id)) ?? FindByPosition(id, own);
            if (present is null) continue;
            if (present == name || !own.ImplicitIds.Contains(id) || MayBeOneMember(name, present, own, row))
                return present;
        }
        return null;
    }

    /// <summary>A position in a row of 0.5.0 counts like an id if the parameter's id is that position.</summary>
    private string? FindByPosition(int position, ClassRow own)
    {
        string? parameter = _byId.GetValueOrDefault((own.Class + ClassRow.Parameters, -1 - position));
        return parameter is not null && own.Positions.Contains((position, parameter)) ? parameter : null;
    }

    /// <summary>Whether two names of an implicit id stem from a rename. Releases up to 0.8.0 took them for one unless
    /// a member had moved there. Now a silo starts only if its code says whether it renames or removes a member.
    /// </summary>
    private bool MayBeOneMember(string name, string present, ClassRow own, ClassRow row)
    {
        bool hasMoved = IdsOf(present, row).Count() > 1;
        bool isRemoved = own.Removed.Any(removed => UnstoredMembers.IsSameName(removed, name))
            || _log?.IsRemoved(name) == true || _log?.IsRemoved(present) == true;
        return !hasMoved && !isRemoved;
    }

    /// <summary>Follows a parameter that was replaced before 0.6.0, in a class whose ids are not its positions. A
    /// member that has moved to its position is another one.</summary>
    private string? Guess(string name, ClassRow[] stored)
    {
        string? present = HasParameterId(name, stored) ? null
            : (from row in stored
               from other in row.Names
               where other.Id < 0 && row.Names.Contains((other.Id, name)) && IdsOf(other.Name, row).Count() == 1
                   && HasParameterId(other.Name, stored) && !IsKind(other.Name)
               select Find(other.Name, stored)).LastOrDefault()
            ?? stored.Select(row => FindReplacement(name, row)).FirstOrDefault(one => one is not null);
        if (present is not null) _guessed[name] = true;
        return present;
    }
}
