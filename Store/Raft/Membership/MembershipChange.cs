using System.ComponentModel;

namespace Orleans.Raft.Core;

/// <summary>Changes to a group's members, which its leader makes as one step.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipChange
{
    /// <summary>New replicas: they begin as learners. Their ids were never used in the group before.</summary>
    public IReadOnlyList<Member> Add { get; init; } = [];

    /// <summary>Learners that have caught up and become voters.</summary>
    public IReadOnlyList<ReplicaId> Promote { get; init; } = [];

    /// <summary>The voters or learners to remove.</summary>
    public IReadOnlyList<ReplicaId> Remove { get; init; } = [];

    public override string ToString() =>
        $"add [{string.Join(' ', Add)}] promote [{string.Join(' ', Promote)}] remove [{string.Join(' ', Remove)}]";
}

/// <summary>The outcome of a <see cref="MembershipChange"/>.</summary>
internal enum MembershipOutcome
{
    /// <summary>
    /// The change's first entry was appended. Until that entry is committed, the change can still be lost. After that
    /// it continues by itself, even under later leaders, until a configuration that is not joint is committed.
    /// </summary>
    Accepted,

    /// <summary>This replica does not lead.</summary>
    NotLeader,

    /// <summary>Too many entries are uncommitted or unflushed, or leadership is being transferred.</summary>
    Busy,

    /// <summary>An earlier change is not committed yet, or its joint configuration is still in force.</summary>
    ChangeInFlight,

    /// <summary>This leader has not committed an entry of its own term yet.</summary>
    NotReady,

    /// <summary>A learner that should become a voter lags by more than an election timeout. Thesis §4.2.1.</summary>
    NotCaughtUp,

    /// <summary>
    /// Too few of the resulting voters have answered within an election timeout, so the group could no longer commit.
    /// </summary>
    NoMajority,

    /// <summary>The change makes no sense for this configuration.</summary>
    Invalid,
}

/// <summary>The answer to a <see cref="MembershipChange"/>; nothing was appended unless it is
/// <see cref="MembershipOutcome.Accepted"/>.</summary>
/// <param name="Entry">Where the first configuration was appended; zero if none was.</param>
/// <param name="Problem">Why the change was refused; null if it was accepted.</param>
internal readonly record struct MembershipAnswer(MembershipOutcome Outcome, EntryId Entry, string? Problem);
