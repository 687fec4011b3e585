using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The members of one class, by their present and their other names. Thread-safe.</summary>
internal sealed class ClassMembers
{
    private readonly JsonObjectContract _contract;
    private readonly Dictionary<string, MemberCodec> _byName;

    public ClassMembers(JsonObjectContract contract, StateCodecs codecs, ObjectMaker maker)
    {
        _contract = contract;
        All = [.. contract.Properties.Where(member => !member.Ignored && member.ValueProvider is not DefaultsMember)
            .Select(member => MemberCodec.Create(contract, member, codecs))];
        foreach (MemberCodec member in All) member.InitialComparer = new(() => maker.InitialComparerOf(member));
        Computed = Array.FindAll(All, member => member.IsComputed);
        (_byName, Former) = (All.ToDictionary(member => member.Name), codecs.Classes.NamesOf(contract));
    }

    /// <summary>In the order in which they are written.</summary>
    public MemberCodec[] All { get; }

    public MemberCodec[] Computed { get; }

    public FormerNames Former { get; }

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
    public bool TryFindRenamed(string name, out MemberCodec? member)
    {
        bool isKnown = Former.TryFind(name, out string? present);
        member = present is null ? null : _byName.GetValueOrDefault(present);
        return isKnown;
    }
}
