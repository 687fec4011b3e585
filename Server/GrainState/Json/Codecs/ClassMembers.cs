using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.Server;

/// <summary>The members of one class, by their present and their other names. Thread-safe.</summary>
internal sealed class ClassMembers
{
    private readonly JsonObjectContract _contract;

    public ClassMembers(JsonObjectContract contract, StateCodecs codecs, ObjectMaker maker)
    {
        _contract = contract;
        All = [.. contract.Properties.Where(member => !member.Ignored && member.ValueProvider is not DefaultsMember)
            .Select(member => MemberCodec.Create(contract, member, codecs))];
        foreach ((int index, MemberCodec member) in All.Index())
        {
            member.Index = index;
            member.InitialComparer = new(() => maker.NewBlank(maker.NewArguments(), out _) is { } blank
                && member.Access.Peek(blank) is { } initial ? Comparers.OwnOf(initial) : null);
        }
        Computed = Array.FindAll(All, member => member.IsComputed);
        Serialized = Array.FindAll(All, member => member is { IsComputed: false, Access: { IsSerialized: true, CanAssign: true } });
        Others = [.. All.Except(Serialized)];
        (RunCode, Former) = (Array.Exists(All, member => member.Access.RunsCode), codecs.Classes.NamesOf(contract));
    }

    /// <summary>In the order in which they are written.</summary>
    public MemberCodec[] All { get; }

    public MemberCodec[] Computed { get; }

    /// <summary>The members that Orleans serializes.</summary>
    public MemberCodec[] Serialized { get; }

    public MemberCodec[] Others { get; }

    /// <inheritdoc cref="StateMember.RunsCode"/>
    public bool RunCode { get; }

    public FormerNames Former { get; }

    /// <inheritdoc cref="Codec.Snapshot"/>
    public Action Snapshot(object target)
    {
        object?[] values = Array.ConvertAll(Serialized, member => member.Access.Peek(target));
        return () =>
        {
            for (int i = 0; i < values.Length; i++) Serialized[i].Restore(target, values[i]);
        };
    }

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
