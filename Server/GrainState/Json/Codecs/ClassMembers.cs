using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The members of one class, by their present and their other names. Thread-safe.</summary>
internal sealed class ClassMembers
{
    private readonly JsonObjectContract _contract;

    public ClassMembers(JsonObjectContract contract, StateCodecs codecs)
    {
        _contract = contract;
        All = [.. contract.Properties.Where(member => member.ValueProvider is StateMember)
            .Select(member => MemberCodec.Create(contract, member, codecs))];
        foreach ((int index, MemberCodec member) in All.Index()) member.Index = index;
        Former = codecs.Classes.NamesOf(contract);
        InOrderOfAssignment = [.. All.OrderBy(member => (!member.Access.CanAssign, member.Access.IsFacade))];
        Unserialized = [.. contract.Properties.Select(member => member.PropertyName!).Except([.. Former.Present, "$defaults"])];
    }

    /// <summary>In the order in which they are written.</summary>
    public MemberCodec[] All { get; }

    /// <summary>Facades and getters come last, because they may use the other members.</summary>
    public MemberCodec[] InOrderOfAssignment { get; }

    /// <summary>The names that have no id in this build.</summary>
    public string[] Unserialized { get; }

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
}
