using Orleans.Raft.Common;
using Orleans.Raft.Extensions;

namespace Orleans.Raft.States;

/// <summary>These numbers are stored.</summary>
internal enum MemberFate : byte
{
    /// <summary>The build that has started last has the member, perhaps under another name.</summary>
    Present,

    /// <summary>The build that has started last lacks the member. States may still have its values.</summary>
    Dropped,

    /// <summary>An accepted change has given its id or its name to another member.</summary>
    Replaced,
}

internal sealed record PastMember(ShapeMember Member, MemberFate Fate);

/// <summary>The builds that have served with one <see cref="TypeShape"/>, and the members that they had.</summary>
/// <param name="Served">The fingerprints of the builds that may start again.</param>
/// <param name="Retired">The fingerprints of the builds from before an accepted change.</param>
internal sealed record TypeHistory(string[] Served, string[] Retired, PastMember[] Members)
{
    public const string OtherType = "an accepted change has given it another type";

    public static readonly TypeHistory Empty = new([], [], []);

    /// <summary>For an enum, whether every build since the last accepted change has stored only its names.</summary>
    public bool IsByName => Members is not []
        && Array.TrueForAll(Members, past => past.Fate == MemberFate.Replaced || past.Member.Form == ValueForm.Text);

    public static string PrefixOf(string service) => ProviderKeys.Prefix("builds", service);

    /// <exception cref="InvalidDataException">The row has another format.</exception>
    public static TypeHistory Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> row) =>
        RowFormat.Read(key, row, reader => new TypeHistory(
            reader.ReadList(one => one.ReadString()), reader.ReadList(one => one.ReadString()),
            reader.ReadList(one => new PastMember(
                new(one.ReadString(), one.ReadString(), (ValueForm)one.ReadByte()), (MemberFate)one.ReadByte()))));

    public byte[] Encode() => RowFormat.Write(writer =>
    {
        writer.WriteList(Served, writer.Write);
        writer.WriteList(Retired, writer.Write);
        writer.WriteList(Members, past =>
        {
            writer.Write(past.Member.Id);
            writer.Write(past.Member.Name);
            writer.Write((byte)past.Member.Form);
            writer.Write((byte)past.Fate);
        });
    });

    /// <summary>Adds the members that only the rows of names have, such as those of builds on 0.7.0.</summary>
    public TypeHistory With(IEnumerable<ShapeMember> named) => this with
    {
        Members = [.. Members, .. named.Distinct().Where(one => !Members.Any(past => past.Member.Is(one)))
            .Select(one => new PastMember(one, MemberFate.Present))],
    };

    /// <summary>Finds the members of a build that would get the stored values of others.</summary>
    public IEnumerable<(ShapeMember Own, PastMember Past, string Reason)> ConflictsOf(TypeShape build) =>
        from own in build.Members
        let same = Array.Find(Members, past => past.Member.Is(own))
        from past in same is null ? Array.FindAll(Members, past => past.Fate != MemberFate.Replaced) : [same]
        let reason = same is null ? WhyTaken(build, own, past) : WhyChanged(build, own, past)
        where reason is not null
        select (own, past, reason);

    /// <summary>The history once a build serves.</summary>
    /// <remarks>A rollback drops members too, because it looks like a build that has removed the newest ones.</remarks>
    /// <param name="isAccepted">Whether the build has changes, and a setting accepts them.</param>
    public TypeHistory After(TypeShape build, bool isAccepted)
    {
        if (!isAccepted && Retired.Contains(build.Fingerprint)) return this;
        PastMember[] replaced = !isAccepted ? [] : [.. ConflictsOf(build).Select(conflict => conflict.Past),
            .. Members.Where(past => build.Owner is null && build.Members.Any(own => own.Name == past.Member.Name))];
        // The numbers that an earlier build has stored stay in the states.
        bool hasNumbers = build.IsByName && !isAccepted && Members is not [] && !IsByName;
        PastMember[] members =
        [
            .. build.Members.Select(own =>
                new PastMember(hasNumbers ? own with { Form = ValueForm.Any } : own, MemberFate.Present)),
            .. Members.Where(past => !build.Members.Any(past.Member.Is)).Select(past => past with
            {
                Fate = past.Fate == MemberFate.Replaced || replaced.Contains(past) ? MemberFate.Replaced
                    : build.Members.Any(own => Continues(own, past.Member)) ? MemberFate.Present
                    : MemberFate.Dropped,
            }),
        ];
        return isAccepted
            ? new([build.Fingerprint], [.. Retired.Union(Served).Except([build.Fingerprint])], members)
            : new([.. Served.Union([build.Fingerprint])], Retired, members);
    }

    private string? WhyChanged(TypeShape build, ShapeMember own, PastMember past) =>
        past.Fate == MemberFate.Replaced ? "an accepted change has given its values to another member"
        : build.Owner is not null && own.Form != past.Member.Form && Retired.Contains(build.Fingerprint) ? OtherType
        : (past.Member.Form, own.Form) is (ValueForm.Text, ValueForm.Number)
            ? "it was a string, and a number would lose its form, such as leading zeros"
            : null;

    /// <summary>Whether a member reads the values of a past one. A name counts before an id.</summary>
    private bool Continues(ShapeMember own, ShapeMember past) =>
        own.Name == past.Name || (own.Id == past.Id && own.Id != "" && !HasMoved(own));

    private bool HasMoved(ShapeMember own) =>
        Members.Any(past => past.Fate != MemberFate.Replaced && past.Member.Name == own.Name)
        && !Members.Any(past => past.Member.Is(own));

    /// <param name="own">No earlier build had this id with this name.</param>
    private string? WhyTaken(TypeShape build, ShapeMember own, PastMember past)
    {
        (ShapeMember old, bool isDropped) = (past.Member, past.Fate == MemberFate.Dropped);
        // A record's parameters may move, and an enum's numbers are compared elsewhere.
        if (old.Name == own.Name)
        {
            return build.Owner is null || old.Id == "" || own.Id == "" || (build.IsOfParameters && !isDropped) ? null
                : $"it had the id {old.Id}, and now has {own.Id}";
        }
        if (build.Members.Any(other => other.Name == old.Name)) return null;
        if (own.Id == "" && old.Id == "" && !isDropped && GeneratedIds.AreMissing(build.Type))
        {
            return $"it would not get the values of {old.Name}, because the ids of its class cannot be read (keep that "
                + "name, or if this is no rename, remove the one member and add the other in two deployments)";
        }
        if (!Continues(own, old)) return null;
        if (isDropped || UnstoredMembers.IsRemoved(build.Type, old.Name))
            return $"it would get the values of the removed member {old.Name.TrimStart('#')}";
        return old.Form == own.Form || old.Form == ValueForm.Any || own.Form == ValueForm.Any ? null
            : $"it has the id of {old.Name.TrimStart('#')}, whose values have another type";
    }
}
