namespace Orleans.Raft.States;

/// <summary>Compares the <see cref="TypeLayout"/> of one class with those of the earlier builds, in one format.
/// </summary>
/// <param name="parts">The shapes of the class and of its base classes, each with its history.</param>
internal sealed class LayoutChanges(
    TypeShape layout, TypeHistory history, (TypeShape Shape, TypeHistory History)[] parts, ValueChanges values)
{
    /// <summary>A build that has served with a layout has no changes in it, so a rollback passes.</summary>
    public IEnumerable<TypeChange> Find()
    {
        if (history.Served.Contains(layout.Fingerprint)) yield break;
        if (layout.GoesByIds && history.Stored.Any(HasOtherBases))
        {
            const string Reason = "its base classes have changed, and its format numbers the members of each class "
                + "apart. Keep the base classes, and give a renamed one its former full name as an [Alias]";
            yield return new(layout.Name, Reason, layout.Acceptance) { Shape = layout };
        }
        if (history.Stored.FirstOrDefault(HasOtherName) is { } named)
        {
            string reason = $"it was stored as a {named.Member.Id}, and its serializer may know no aliases. Keep that "
                + "name and namespace";
            yield return new(layout.Name, reason, layout.Acceptance) { Shape = layout };
        }
        foreach ((TypeShape shape, TypeHistory ofPart) in parts)
        {
            foreach (ShapeMember own in shape.Members)
                if (FindChange(shape, ofPart, own) is { } change) yield return change;
        }
    }

    /// <summary>The members of the removed base classes, as one more part of the class. Its shape is empty.</summary>
    public (TypeShape Shape, TypeHistory History) FindFormerBases()
    {
        var shape = new TypeShape(layout.Type, layout.Owner, layout.Format, ShapePart.Layout, []);
        // Such a format allows no change of the base classes, and an accepted one gives up their members.
        if (layout.GoesByIds) return (shape, TypeHistory.Empty);

        HashSet<string> known =
            [TypeLayout.Bases, .. parts.SelectMany(part => part.History.Members).Select(past => past.Member.Name)];
        return (shape, new([], [], Array.FindAll(history.Members, past => !known.Contains(past.Member.Name))));
    }

    /// <summary>Lets the acceptance of a change in <see cref="FindFormerBases"/> name this build's layout.</summary>
    public TypeChange Attribute(TypeChange change) => change.Shape?.Part == ShapePart.Layout
        ? change with { Shape = layout, Acceptance = layout.Acceptance }
        : change;

    private bool HasOtherName(PastMember past) =>
        past.Member.Name == TypeLayout.FullName && past.Member.Id != layout.Type.FullName;

    private bool HasOtherBases(PastMember past)
    {
        if (past.Member.Name != TypeLayout.Bases) return false;
        string[] before = past.Member.Id.Split(TypeRow.Separator, StringSplitOptions.RemoveEmptyEntries);
        Type[] now = TypeLayout.BasesOf(layout.Owner!);
        return before.Length != now.Length || before.Zip(now, values.Means).Contains(false);
    }

    private TypeChange? FindChange(TypeShape shape, TypeHistory ofPart, ShapeMember own)
    {
        if (own.Property?.PropertyType is not { } type) return null;
        bool isGivenUp = history.Find(TypeLayout.EntryOf(own)) is { Fate: MemberFate.Replaced };
        if (isGivenUp && history.Retired.Contains(layout.Fingerprint))
            return TypeChange.Of(shape, own.Name, MemberChanges.OtherType);

        PastMember[] earlier = [.. history.Stored.Where(past => IsEarlierType(ofPart, own, past.Member))];
        string? reason = earlier
            .Select(past => TypeLayout.WhyUnreadable(past.Member.Id, type, shape.Format))
            .FirstOrDefault(why => why is not null);
        return reason is null ? null : TypeChange.Of(shape, own.Name, reason, earlier);
    }

    /// <summary>Whether an entry has another type for a member, under its name or under a former one.</summary>
    private bool IsEarlierType(TypeHistory ofPart, ShapeMember own, ShapeMember entry)
    {
        if (layout.Members.Any(entry.Is)) return false;
        if (entry.Name == own.Name) return true;
        if (layout.Members.Any(other => other.Name == entry.Name)) return false;

        bool hasSameId = own.HasExplicitId
            && ofPart.Stored.Any(past => past.Member.Id == own.Id && past.Member.Name == entry.Name);
        return hasSameId || own.IsRenamedFrom(entry);
    }
}
