using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Extensions;

/// <summary>
/// Why an operation has changed nothing. The shell and the HTTP API each put it into words, because their advice
/// names their own commands and routes.
/// </summary>
internal abstract record Obstacle
{
    /// <summary>No grain of the type has a state with these names.</summary>
    public sealed record NoSuchKind : Obstacle;

    public sealed record SeveralKinds(StateKind[] Kinds) : Obstacle;

    /// <summary>No grain of the type has any state.</summary>
    public sealed record NoSuchType : Obstacle;

    /// <summary>The grain has neither a state nor a version.</summary>
    public sealed record NoSuchGrain : Obstacle;

    public sealed record NoSuchVersion(long Version) : Obstacle;

    /// <summary>A restore would take a state back, and leave the grain's collection as it is.</summary>
    public sealed record HasCollection(string Name) : Obstacle;

    public sealed record NoSuchIndex(string? Class) : Obstacle;

    public sealed record SeveralIndexes : Obstacle;

    /// <summary>A search has both one value and a range.</summary>
    public sealed record ValueAndRange : Obstacle;

    /// <summary>No running silo has the index.</summary>
    public sealed record NoSilo : Obstacle;

    /// <param name="Reason">Null if the last copy's report has the reason.</param>
    public sealed record IncompleteMove(string? Reason) : Obstacle;
}

/// <summary>An operation has met an obstacle, and has changed nothing.</summary>
internal sealed class ObstacleException(Obstacle obstacle) : KeyValueException("Refused", obstacle.ToString())
{
    public Obstacle Obstacle { get; } = obstacle;
}
