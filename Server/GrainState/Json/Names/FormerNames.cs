using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>Finds the present name of a member that another build of one class has stored. Thread-safe.</summary>
internal sealed class FormerNames
{
    /// <summary>A class with extension data can meet any number of names.</summary>
    private const int MostLookups = 1024;

    private readonly Dictionary<(string Class, int Id), string> _byId = [];

    // The names that were looked up in the store. Null stands for a member that is gone.
    private readonly ConcurrentDictionary<string, string?> _settled = new();
    private readonly bool _takesAnyName;
    private volatile ClassRow[] _stored = [];

    public FormerNames(JsonContract contract, MemberNames names)
    {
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

    /// <param name="present">The name of the member that has the stored name's id; null if none has.</param>
    /// <returns>False until the name has been looked up.</returns>
    public bool TryFind(string name, out string? present)
    {
        if (_settled.TryGetValue(name, out present) || Rows is []) return true;
        if (!_takesAnyName || _settled.Count < MostLookups) return false;
        present = Find(name, _stored);
        return true;
    }

    /// <param name="stored">The class's rows, as read after the state that has the name.</param>
    public void Settle(string name, ClassRow[] stored)
    {
        _stored = stored;
        foreach (string known in stored.SelectMany(row => row.Names).Select(one => one.Name))
            _settled.TryUpdate(known, Find(known, stored), null);
        if (!TryFind(name, out _)) _settled[name] = Find(name, stored);
    }

    /// <summary>Whether the member could not be null when its type was first stored. Needs an earlier lookup.</summary>
    public bool WasZero(string present) => _stored.Any(row => Array.Find(row.Names,
        one => IsKind(one.Name) && _byId.GetValueOrDefault((row.Class, one.Id)) == present).Name == ClassRow.Zero);

    private static bool IsKind(string name) => name is ClassRow.Zero or DefaultsMember.Nulls;

    private string? Find(string name, ClassRow[] stored) => stored
        .SelectMany(row => row.Names.Where(one => one.Name == name).TakeLast(1).Select(one => (row.Class, one.Id)))
        .Select(_byId.GetValueOrDefault).FirstOrDefault();
}

/// <summary>A stored name that its class lacks, and that this silo has not looked up yet.</summary>
internal readonly record struct UnknownName(FormerNames Class, string Name);
