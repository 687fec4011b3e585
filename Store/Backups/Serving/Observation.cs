namespace Orleans.Raft.Backups;

/// <summary>Something that a silo has found out.</summary>
internal abstract record Observation
{
    /// <param name="IsMember">Whether the silo is active, and knows where the groups are.</param>
    public sealed record Surveyed(bool IsMember, bool HasLeaders, bool NeedsAbsentSilos) : Observation;

    public sealed record StartedWithoutStore : Observation;

    /// <param name="HadLeaders">Whether an attempt to decide has ended that began with leaders.</param>
    public sealed record Waiting(string Why, bool HadLeaders = false) : Observation;

    public sealed record Proven : Observation;

    public sealed record RestoreDue : Observation;

    /// <param name="IsCurrent">False for a stale read.</param>
    public sealed record StandbyRead(StandbyRecord Record, bool IsCurrent) : Observation;

    /// <summary>A majority says that no restore is unfinished.</summary>
    public sealed record Whole : Observation;

    public sealed record RetirementRead(RetirementRecord? Record) : Observation;

    public sealed record Finished(ServingPhase Phase) : Observation;

    public sealed record Failed(Exception Refusal) : Observation;

    public sealed record LineageRead(string? Problem) : Observation;

    public sealed record Stopping : Observation;

    /// <summary>The grains of the stopping silo are gone.</summary>
    public sealed record Drained : Observation;
}
