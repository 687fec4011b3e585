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
/// <remarks>Invariant: a build is among <paramref name="Served"/> before it writes a value of the type. Until some
/// build has, the history has only the members of the build that has started last.</remarks>
/// <param name="Served">The fingerprints of the builds that may start again.</param>
/// <param name="Retired">The fingerprints of the builds from before an accepted change.</param>
internal sealed record TypeHistory(string[] Served, string[] Retired, PastMember[] Members)
{
    public static readonly TypeHistory Empty = new([], [], []);

    /// <summary>Whether a build may have stored a value of the type.</summary>
    public bool HasValues => Served is not [];

    /// <summary>The members whose values may be stored.</summary>
    public IEnumerable<PastMember> Stored => Members.Where(past => past.Fate != MemberFate.Replaced);

    /// <summary>For an enum, whether every build since the last accepted change has stored only its names.</summary>
    public bool IsByName => Members is not [] && Stored.All(past => past.Member.Form == ValueForm.Text);

    public static string PrefixOf(string service) => ProviderKeys.Prefix("builds", service);

    /// <summary>The history's key after <see cref="PrefixOf"/>.</summary>
    public static string PathOf((StoredFormat Format, string Row) key) =>
        FolderOf(key.Format) + ProviderKeys.Part(key.Row);

    public static string FolderOf(StoredFormat format) => format switch
    {
        StoredFormat.Json => "",
        StoredFormat.Binary => "binary/",
        StoredFormat.Text => "text/",
        _ => "other/",
    };

    /// <summary>The history of a type that has no stored values.</summary>
    public static TypeHistory WithoutValues(TypeShape build) =>
        new([], [], [.. build.Members.Select(own => new PastMember(own, MemberFate.Present))]);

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

    /// <summary>Finds the entry with a member's id and name.</summary>
    public PastMember? Find(ShapeMember own) => Array.Find(Members, past => past.Member.Is(own));

    /// <summary>Whether a member of a build is one of the past under another name or id.</summary>
    public bool Continues(TypeShape build, ShapeMember own, PastMember past)
    {
        if (own.Name == past.Member.Name) return true;
        if (build.Part == ShapePart.Layout) return false;
        if (!build.FollowsRenames && !build.Type.IsEnum) return false;
        if (own.IsRenamedFrom(past.Member)) return true;
        if (own.Id == "" || own.Id != past.Member.Id) return false;

        // An earlier build has made the rename, and its code need not say so any more.
        bool isSettled = past.Fate == MemberFate.Present && Find(own) is { Fate: MemberFate.Present };
        bool hasMoved = Stored.Any(other => other.Member.Name == own.Name && other.Member.Id != own.Id);
        return own.HasExplicitId || (isSettled && !hasMoved);
    }

    /// <summary>The history once a build serves.</summary>
    /// <remarks>A rollback drops members too, because it looks like a build that has removed the newest ones.</remarks>
    public TypeHistory After(TypeShape build)
    {
        if (Retired.Contains(build.Fingerprint)) return this;
        // The numbers that an earlier build has stored stay in the states.
        bool hasNumbers = build.IsByName && Members is not [] && !IsByName;
        IEnumerable<ShapeMember> own =
            build.Members.Select(one => hasNumbers ? one with { Form = ValueForm.Any } : one);
        return new([.. Served.Union([build.Fingerprint])], Retired, MembersAfter(build, own, replaced: []));
    }

    /// <summary>The history once a build serves whose changes a setting has accepted.</summary>
    /// <param name="replaced">The members whose values get another meaning, or are given up.</param>
    public TypeHistory AfterAccepting(TypeShape build, PastMember[] replaced)
    {
        string[] retired = [.. Retired.Union(Served).Except([build.Fingerprint])];
        // In the place of an id, an enum has a member's number, and a layout has a member's type.
        bool hasMeanings = build.Type.IsEnum || build.Part == ShapePart.Layout;
        IEnumerable<PastMember> redefined =
            Members.Where(past => hasMeanings && build.Members.Any(own => own.Name == past.Member.Name));
        return new([build.Fingerprint], retired, MembersAfter(build, build.Members, [.. replaced, .. redefined]));
    }

    private PastMember[] MembersAfter(TypeShape build, IEnumerable<ShapeMember> own, PastMember[] replaced)
    {
        IEnumerable<PastMember> lacked = Members.Where(past => !build.Members.Any(past.Member.Is));
        return [.. own.Select(one => new PastMember(one, MemberFate.Present)),
            .. lacked.Select(past => past with { Fate = FateOf(past) })];

        MemberFate FateOf(PastMember past)
        {
            if (past.Fate == MemberFate.Replaced || replaced.Contains(past)) return MemberFate.Replaced;
            return build.Members.Any(one => Continues(build, one, past)) ? MemberFate.Present : MemberFate.Dropped;
        }
    }
}
