using Newtonsoft.Json.Serialization;

namespace Orleans.Raft.States;

/// <summary>Compares the members of one enum or class with those of the earlier builds, in one format.</summary>
/// <remarks>The rule: a stored value reaches only its own member, and the code must say which one that is.</remarks>
/// <param name="parts">The shapes of the type and of its base classes, each with its history.</param>
/// <param name="log">What any build has declared about the class; null for an enum.</param>
/// <param name="knowsOnlyIds">Whether the histories lack the members without ids, as those from 0.7.0 do.</param>
internal sealed class MemberChanges((TypeShape Shape, TypeHistory History)[] parts, MemberLog? log, bool knowsOnlyIds)
{
    public const string OtherType = "an accepted change has given it another type";

    private IEnumerable<ShapeMember> OwnMembers => parts.SelectMany(part => part.Shape.Members);

    /// <summary>A build that has served with a shape has no changes in it, so a rollback passes.</summary>
    public IEnumerable<TypeChange> Find()
    {
        foreach ((TypeShape shape, TypeHistory history) in parts)
        {
            foreach (ShapeMember own in history.Served.Contains(shape.Fingerprint) ? [] : shape.Members)
                if (FindChange(shape, history, own) is { } change) yield return change;
        }
        bool hasServed = parts.All(part => part.History.Served.Contains(part.Shape.Fingerprint)
            || (part.Shape.Members is [] && part.History.Members is []));
        foreach (TypeChange change in hasServed ? [] : FindLostMembers()) yield return change;
    }

    /// <summary>For a format in which a write erases the members that its build lacks.</summary>
    public IEnumerable<TypeChange> FindErased() =>
        from part in parts
        from past in part.History.Stored
        where !IsKnown(part.Shape, part.History, past) && !IsRemoved(part.Shape, past)
        select TypeChange.Of(part.Shape, past.Member.Name,
            "another build has stored it, and in its format a write of this build would erase it. Keep the member, or "
            + $"give the class {RemovalOf(past)} to drop its values", past);

    private static string Shown(PastMember past) => past.Member.Name.TrimStart('#');

    private static string RemovalOf(PastMember past) => $"[RemovedMembers(\"{Shown(past)}\")]";

    private static string HowToRename(TypeShape shape, PastMember past) => shape switch
    {
        { Type.IsEnum: true, HasFixedNames: true } => $"give it [EnumMember(Value = \"{Shown(past)}\")]",
        { FollowsRenames: true } => $"give it [RenamedFrom(\"{Shown(past)}\")]",
        { Format: StoredFormat.Text } => $"give it [JsonPropertyName(\"{Shown(past)}\")]",
        _ => "keep that name, because its serializer may go by names",
    };

    private static string HowToKeepId(TypeShape shape) => shape switch
    {
        { Type.IsEnum: true } => "Keep its number",
        { Part: ShapePart.Parameters } => "Keep the order of the parameters, and add new ones at the end",
        _ => "Keep its [Id]",
    };

    private static string? WhyFormChanged(TypeShape shape, ValueForm before, ValueForm now)
    {
        if (before == now || before == ValueForm.Any || now == ValueForm.Any || shape.Type.IsEnum) return null;
        if (shape.Format == StoredFormat.Json && (before, now) is (ValueForm.Number, ValueForm.Text)) return null;
        string what = (before, now) is (ValueForm.Text, ValueForm.Number)
            ? "it was a string, and a number would lose its form, such as leading zeros"
            : "its stored values have another type";
        return $"{what}. {ValueChanges.HowToChange}";
    }

    private bool IsRemoved(TypeShape shape, PastMember past) =>
        UnstoredMembers.IsRemoved(shape.Owner?.CreatedType ?? shape.Type, past.Member.Name)
        || log?.IsRemoved(past.Member.Name) == true;

    /// <summary>Whether some member of this build takes the values of a past one.</summary>
    private bool IsKnown(TypeShape shape, TypeHistory history, PastMember past)
    {
        if (shape.Members.Any(own => history.Continues(shape, own, past))) return true;
        // A name may move to a base class, or between a record's parameters and its other members.
        if (!shape.GoesByIds && OwnMembers.Any(own => own.Name == past.Member.Name)) return true;
        return shape.Format == StoredFormat.Json
            ? OwnMembers.Any(own => log?.AreOneMember(past.Member.Name, own.Name) == true)
            : shape.FollowsRenames && shape.Members.Any(
                own => own.Id == past.Member.Id && history.Find(own) is not null && !IsRemoved(shape, past));
    }

    private TypeChange? FindChange(TypeShape shape, TypeHistory history, ShapeMember own)
    {
        if (history.Find(own) is { } same)
            return WhyChanged(shape, history, own, same) is { } why ? TypeChange.Of(shape, own.Name, why, same) : null;

        PastMember[] conflicts = [.. history.Stored.Where(past => WhyTaken(shape, history, own, past) is not null)];
        if (conflicts is [var first, ..])
            return TypeChange.Of(shape, own.Name, WhyTaken(shape, history, own, first)!, conflicts);

        bool losesDefault = shape.GoesByIds && IsNew(own) && HasParameterDefault(own.Property);
        return !losesDefault ? null : TypeChange.Of(shape, own.Name,
            "its format would give the stored values zero or null, and not the parameter's default. Make "
            + "the parameter nullable, with null as its default");

        static bool HasParameterDefault(JsonProperty? member) =>
            member?.ValueProvider is StateMember { ParameterDefault: not null };
    }

    /// <param name="past">Has the member's id and name.</param>
    private static string? WhyChanged(TypeShape shape, TypeHistory history, ShapeMember own, PastMember past)
    {
        if (past.Fate == MemberFate.Replaced) return "an accepted change has given up its stored values";
        bool isRetired = history.Retired.Contains(shape.Fingerprint);
        if (isRetired && !shape.Type.IsEnum && own.Form != past.Member.Form) return OtherType;
        return WhyFormChanged(shape, past.Member.Form, own.Form);
    }

    /// <param name="own">No earlier build had this id with this name.</param>
    private string? WhyTaken(TypeShape shape, TypeHistory history, ShapeMember own, PastMember past)
    {
        ShapeMember old = past.Member;
        bool isRenamed = own.IsRenamedFrom(old) && own.Name != old.Name;
        bool isInUse = shape.Members.Any(other => other.Name == old.Name);
        if (isRenamed && isInUse)
            return $"it is renamed from {Shown(past)}, which the type still has. Give that member another name too";
        if (old.Name == own.Name || isRenamed) return WhyMoved(shape, history, own, past, isRenamed);

        bool hasSameId = own.Id != "" && own.Id == old.Id;
        // If the other member has moved away from the id, that is reported for it.
        if (!hasSameId || isInUse) return null;

        bool isGone = past.Fate == MemberFate.Dropped || IsRemoved(shape, past);
        bool readsById = shape.GoesByIds || shape.Type.IsEnum || own.HasExplicitId;
        if (readsById && isGone)
        {
            string id = shape.Type.IsEnum ? "a number" : "an [Id]";
            return $"it would get the values of the removed member {Shown(past)}. Give it {id} that the type has "
                + $"never had. If it is that member, {HowToRename(shape, past)}";
        }
        bool hasMoved = history.Stored.Any(other => other.Member.Name == own.Name);
        if (isGone && !hasMoved && !IsRemoved(shape, past))
        {
            return $"it has the position of {Shown(past)}, which an earlier build has removed. If it is that member, "
                + $"{HowToRename(shape, past)}. Otherwise give the class {RemovalOf(past)}";
        }
        bool hasOtherForm = old.Form != own.Form && old.Form != ValueForm.Any && own.Form != ValueForm.Any;
        return own.HasExplicitId && hasOtherForm
            ? $"it has the id of {Shown(past)}, whose values have another type. Give it an [Id] that the type has "
                + "never had"
            : null;
    }

    /// <summary>For a member that has the name of a past one, or is renamed from it.</summary>
    private static string? WhyMoved(
        TypeShape shape, TypeHistory history, ShapeMember own, PastMember past, bool isRenamed)
    {
        ShapeMember old = past.Member;
        if (isRenamed && !shape.Type.IsEnum && !shape.FollowsRenames)
            return $"its serializer ignores [RenamedFrom], and may go by names. Keep the name {Shown(past)}";

        bool hasOtherId = old.Id != own.Id && old.Id != "" && own.Id != "";
        // The numbers of an enum's unchanged names are compared elsewhere.
        bool mayMove = shape.Type.IsEnum
            ? !isRenamed || (shape.IsByName && history.IsByName)
            : !shape.GoesByIds && (shape.Part == ShapePart.Parameters || !own.HasExplicitId);
        if (hasOtherId && !mayMove) return $"it had the id {old.Id}, and now has {own.Id}. {HowToKeepId(shape)}";
        return WhyFormChanged(shape, old.Form, own.Form);
    }

    private bool IsNew(ShapeMember own)
    {
        if (knowsOnlyIds && own.Id == "") return false;
        return !parts.Any(part => part.History.Members.Any(past =>
            past.Member.Name == own.Name || own.IsRenamedFrom(past.Member)
            || (part.Shape.Members.Contains(own) && part.History.Continues(part.Shape, own, past))));
    }

    /// <summary>Finds the members that are gone beside new ones, which may be their new names.</summary>
    private IEnumerable<TypeChange> FindLostMembers()
    {
        ShapeMember[] added = [.. OwnMembers.Where(IsNew)];
        foreach ((TypeShape shape, TypeHistory history) in parts)
        {
            foreach (PastMember past in history.Members.Where(past => past.Fate == MemberFate.Present))
            {
                if (IsKnown(shape, history, past) || IsRemoved(shape, past)) continue;
                if (OwnMembers.Any(own => own.Name == past.Member.Name))
                {
                    yield return TypeChange.Of(shape, past.Member.Name, "its format has it among other members, and "
                        + "would not find it. Declare it in the same class and in the same way as before", past);
                }
                else if (SuspectsOf(shape, past, added) is [_, ..] suspects)
                {
                    yield return TypeChange.Of(shape, past.Member.Name, Ask(shape, past, suspects), past);
                }
                else if (history.HasValues && (shape.StoresNames || (shape.Type.IsEnum && history.IsByName)))
                {
                    yield return TypeChange.Of(shape, past.Member.Name, "it may be stored by its name, which this "
                        + $"build cannot read. Once no stored value has it, give the enum {RemovalOf(past)}", past);
                }
            }
        }
    }

    /// <summary>By giving a new member an id of its own, the code says that it is not the member with another id.
    /// </summary>
    private static ShapeMember[] SuspectsOf(TypeShape shape, PastMember past, ShapeMember[] added)
    {
        bool hadExplicitId = past.Member.Id != "" && shape.Part == ShapePart.Members;
        return Array.FindAll(added, own => !(hadExplicitId && own.HasExplicitId && own.Id != past.Member.Id));
    }

    private static string Ask(TypeShape shape, PastMember past, ShapeMember[] suspects)
    {
        string names = string.Join(" or ", suspects.Select(own => own.Name.TrimStart('#')));
        bool needsOtherId = (shape.GoesByIds || shape.Type.IsEnum) && suspects.Any(own => own.Id == past.Member.Id);
        return $"it is gone, and {names} is new. If that is its new name, {HowToRename(shape, past)}. Otherwise give "
            + $"the {(shape.Type.IsEnum ? "enum" : "class")} {RemovalOf(past)}"
            + (needsOtherId ? $", and the new member {(shape.Type.IsEnum ? "a number" : "an [Id]")} of its own" : "");
    }
}
