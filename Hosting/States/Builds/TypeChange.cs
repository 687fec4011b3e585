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

    public static TypeChange Of(TypeShape shape, string member, string reason, params PastMember[] replaced) =>
        new($"{shape.Name}.{member.TrimStart('#')}", reason, shape.Acceptance) { Shape = shape, Replaced = replaced };
}
