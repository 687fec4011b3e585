using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.Server;

/// <summary>Finds the present name of a member that another build of one class has stored. Thread-safe.</summary>
internal sealed class FormerNames
{
    /// <summary>A class with extension data can meet any number of names.</summary>
    private const int MostLookups = 1024;

    private readonly Dictionary<(string Class, int Id), string> _byId = [];

    // The names that were looked up in the store. Null stands for a member that is gone.
    private readonly ConcurrentDictionary<string, string?> _settled = new();
    private readonly MemberNames _names;
    private readonly bool _takesAnyName;
    private volatile ClassRow[] _stored = [];

    public FormerNames(JsonContract contract, MemberNames names)
    {
        _names = names;
        (Rows, _takesAnyName) = (ClassRow.Of(contract), contract is JsonObjectContract { ExtensionDataSetter: not null });
        foreach (ClassRow row in Rows)
        {
            foreach ((int id, string name) in row.Names.Where(one => one.Id != ClassRow.OwnName && !IsKind(one.Name)))
                _byId[(row.Class, id)] = name;
            names.Add(row);
        }
    }

    /// <summary>The present names of the ids, for the class and each of its base classes.</summary>
    public ClassRow[] Rows { get; }

    public IEnumerable<string> Present => _byId.Values;

    public bool IsLoaded => _stored.Length == Rows.Length;

    /// <param name="isCurrent">Whether the rows were loaded after the state that has the name.</param>
    /// <param name="present">The name of the member that has the stored name's id; null if none has.</param>
    /// <returns>False if the rows must be loaded first.</returns>
    public bool TryFind(string name, bool isCurrent, out string? present)
    {
        if (_settled.TryGetValue(name, out present) || Rows is [] || (_takesAnyName && _settled.Count >= MostLookups))
            return true;
        if (isCurrent) _settled.TryAdd(name, null);
        return isCurrent;
    }

    public async Task LoadAsync(CancellationToken token)
    {
        ClassRow[] stored = _stored = await Together.AllAsync(Rows.Select(own => _names.ReadAsync(own, token)));
        foreach ((_, string name) in stored.SelectMany(row => row.Names)) _settled[name] = Find(name, stored);
    }

    /// <summary>Whether the member could not be null when its type was first stored. Needs the loaded rows.</summary>
    public bool WasZero(string present) => _stored.Any(row => Array.Find(row.Names,
        one => IsKind(one.Name) && _byId.GetValueOrDefault((row.Class, one.Id)) == present).Name == ClassRow.Zero);

    private static bool IsKind(string name) => name is ClassRow.Zero or DefaultsMember.Nulls;

    private string? Find(string name, ClassRow[] stored) => stored
        .SelectMany(row => row.Names.Where(one => one.Name == name).TakeLast(1).Select(one => (row.Class, one.Id)))
        .Select(_byId.GetValueOrDefault).FirstOrDefault();
}
