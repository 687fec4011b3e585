using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>The members of one class. Thread-safe.</summary>
internal sealed class ClassMembers
{
    private readonly string[] _unserialized;

    public ClassMembers(JsonObjectContract contract, StateCodecs codecs)
    {
        All = [.. contract.Properties.Where(member => member.ValueProvider is StateMember)
            .Select(member => MemberCodec.Create(contract, member, codecs))];
        foreach ((int index, MemberCodec member) in All.Index()) member.Index = index;
        Former = codecs.Classes.NamesOf(contract);
        InOrderOfAssignment = [.. All.OrderBy(member => (!member.Access.CanAssign, member.Access.IsFacade))];
        _unserialized = [.. contract.Properties.Select(member => member.PropertyName!).Except([.. Former.Present, "$defaults", ConstructorGuard.Name])];
    }

    /// <summary>In the order in which they are written.</summary>
    public MemberCodec[] All { get; }

    /// <summary>Facades and getters come last, because they may use the other members.</summary>
    public MemberCodec[] InOrderOfAssignment { get; }

    /// <summary>Whether a name that has no id in this build may have had that of a present member.</summary>
    public bool MayHideFormerName =>
        Array.Exists(_unserialized, name => !Former.TryFind(name, isCurrent: false, out string? present) || present is not null);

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
}
