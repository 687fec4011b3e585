using System.Collections.Concurrent;
using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The members of one class, by their present and their other names. Thread-safe.</summary>
internal sealed class ClassMembers
{
    private readonly JsonObjectContract _contract;
    private readonly Dictionary<(string Class, int Id), MemberCodec> _byId = [];

    // The names that were looked up in the store. Null stands for a member that is gone.
    private readonly ConcurrentDictionary<string, MemberCodec?> _settled = new();

    public ClassMembers(JsonObjectContract contract, StateCodecs codecs, ObjectMaker maker)
    {
        _contract = contract;
        All = [.. contract.Properties.Where(member => !member.Ignored && member.ValueProvider is not DefaultsMember)
            .Select(member => MemberCodec.Create(contract, member, codecs))];
        foreach (MemberCodec member in All) member.InitialComparer = new(() => maker.InitialComparerOf(member));
        Computed = Array.FindAll(All, member => member.IsComputed);
        Rows = MemberIds.RowsOf(contract);
        foreach (ClassRow row in Rows)
        {
            foreach ((int id, string name) in row.Names)
                _byId[(row.Class, id)] = Array.Find(All, one => one.Name == name)!;
            codecs.Names.Add(row);
        }
    }

    /// <summary>In the order in which they are written.</summary>
    public MemberCodec[] All { get; }

    public MemberCodec[] Computed { get; }

    /// <summary>The present names of the ids, for the class and each of its base classes.</summary>
    public ClassRow[] Rows { get; }

    /// <summary>Finds the member that has exactly this name.</summary>
    /// <param name="next">Where the search begins; it moves behind the member.</param>
    public MemberCodec? Find(ReadOnlySpan<byte> name, ref int next)
    {
        for (int tried = 0, at = next; tried < All.Length; tried++, at++)
        {
            if (at >= All.Length) at = 0;
            if (!name.SequenceEqual(All[at].Utf8Name)) continue;
            next = at + 1;
            return All[at];
        }
        return null;
    }

    /// <summary>Like Json.NET, this ignores the case of a name that has no exact match.</summary>
    /// <param name="member">Null for a member that is not stored.</param>
    public bool Has(string name, out MemberCodec? member)
    {
        JsonProperty? match = _contract.Properties.GetClosestMatchProperty(name);
        member = Array.Find(All, one => one.Property == match);
        return match is not null || name.StartsWith('$');
    }

    /// <param name="member">The member that has the name's id; null if none has.</param>
    /// <returns>False until the name has been looked up.</returns>
    public bool TryFindRenamed(string name, out MemberCodec? member) => _settled.TryGetValue(name, out member);

    /// <param name="stored">The class's rows, as read after the state that has the name.</param>
    public void Settle(string name, IEnumerable<ClassRow> stored) => _settled[name] = stored
        .SelectMany(row => row.Names.Where(one => one.Name == name).TakeLast(1).Select(one => (row.Class, one.Id)))
        .Select(_byId.GetValueOrDefault).FirstOrDefault();
}
