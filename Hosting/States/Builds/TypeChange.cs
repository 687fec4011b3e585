namespace Orleans.Raft.States;

/// <summary>A change of the code that leaves the meaning of stored values in doubt.</summary>
/// <param name="Name">The type with its member.</param>
/// <param name="Reason">What would happen, and what the code must say instead.</param>
/// <param name="Acceptance">The value of the setting that accepts the change.</param>
internal sealed record TypeChange(string Name, string Reason, string Acceptance)
{
    /// <summary>Null for the class of a whole state.</summary>
    public TypeShape? Shape { get; init; }

    /// <summary>The members that an acceptance gives up.</summary>
    public PastMember[] Replaced { get; init; } = [];

    /// <summary>For the class of a whole state: the row that has the classes which acceptances have given up.</summary>
    public string? RetiredRow { get; init; }

    /// <summary>For the class of a whole state: the classes that the row has once this change is accepted.</summary>
    public string[] RetiredClasses { get; init; } = [];

    /// <summary>Whether a shape's history must record the acceptance. A layout has the members of all its classes.
    /// </summary>
    public bool Concerns(TypeShape other)
    {
        if (Shape is null || Shape.Format != other.Format) return false;
        if (other.Part != ShapePart.Layout || Shape.Part is ShapePart.Layout or ShapePart.Subclasses)
            return Shape.Key == other.Key;
        return Shape.Type == other.Type || TypeLayout.BasesOf(other.Owner!).Contains(Shape.Type);
    }

    public static TypeChange Of(TypeShape shape, string member, string reason, params PastMember[] replaced) =>
        new($"{shape.Name}.{member.TrimStart('#')}", reason, shape.Acceptance) { Shape = shape, Replaced = replaced };
}
