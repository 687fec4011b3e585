using System.ComponentModel;

namespace Orleans.Raft.Core;

/// <summary>How one <c>RaftNode</c> behaves. All replicas of a group use the same timeouts.</summary>
internal sealed record RaftOptions
{
    public required ReplicaId Id { get; init; }

    /// <summary>Seeds the randomised election timeouts.</summary>
    public required ulong Seed { get; init; }

    /// <summary>
    /// Must differ for every start of a replica, so that it can ignore answers to requests from before a restart.
    /// </summary>
    public required ulong BootNonce { get; init; }

    /// <summary>
    /// The shortest time without a leader after which a follower campaigns. Each wait is random, between one and two
    /// timeouts. Default 500 ms.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>How often a leader starts a round of heartbeats. Default 100 ms, at most a third of
    /// <see cref="ElectionTimeout"/>.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How much shorter than <see cref="ElectionTimeout"/> a lease is, for clocks that run at different
    /// speeds. Default 50 ms.</summary>
    public TimeSpan LeaseDriftMargin { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The most unanswered AppendEntries messages per follower. Default 16.</summary>
    public int MaxInFlightAppends { get; init; } = 16;

    /// <summary>The most unanswered payload bytes per follower. Default 8 MiB.</summary>
    public int MaxInFlightBytes { get; init; } = 8 << 20;

    /// <summary>
    /// The most payload bytes of one AppendEntries; a single larger entry travels alone. Default 1 MiB.
    /// </summary>
    public int MaxAppendBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The most uncommitted payload bytes that a leader holds. Beyond that, <c>Propose</c> answers Busy. Default 32
    /// MiB.
    /// </summary>
    public int MaxUncommittedBytes { get; init; } = 32 << 20;

    /// <summary>
    /// The most payload bytes that may wait to become durable. Beyond that, a follower drops appends and a leader
    /// answers Busy. Default 32 MiB.
    /// </summary>
    public int MaxUnflushedBytes { get; init; } = 32 << 20;

    /// <summary>A deliberate bug for tests to find. Default none.</summary>
    internal FaultPoints Faults { get; init; }

    /// <summary>Returns a message for each invalid setting; empty if the options are valid.</summary>
    public IReadOnlyList<string> Validate()
    {
        var problems = new List<string>();
        if (Id.IsNone) problems.Add("Id must not be 0.");
        if (ElectionTimeout <= TimeSpan.Zero) problems.Add("ElectionTimeout must be positive.");
        if (HeartbeatInterval <= TimeSpan.Zero || HeartbeatInterval * 3 > ElectionTimeout)
            problems.Add("HeartbeatInterval must be positive and at most a third of ElectionTimeout.");
        if (LeaseDriftMargin < TimeSpan.Zero || LeaseDriftMargin >= ElectionTimeout)
            problems.Add("LeaseDriftMargin must be at least 0 and below ElectionTimeout.");
        if (MaxInFlightAppends < 1) problems.Add("MaxInFlightAppends must be at least 1.");
        if (MaxInFlightBytes < 1) problems.Add("MaxInFlightBytes must be at least 1.");
        if (MaxAppendBytes < 1) problems.Add("MaxAppendBytes must be at least 1.");
        if (MaxUncommittedBytes < 1) problems.Add("MaxUncommittedBytes must be at least 1.");
        if (MaxUnflushedBytes < 1) problems.Add("MaxUnflushedBytes must be at least 1.");
        return problems;
    }
}

/// <summary>The state that a replica finds on its disk when it starts.</summary>
/// <param name="Snapshot">The last entry its snapshot covers; zero if it has none.</param>
/// <param name="Entries">The durable entries after <paramref name="Snapshot"/>, contiguous.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RaftState(HardState HardState, EntryId Snapshot, ReadOnlyMemory<LogEntry> Entries)
{
    public static readonly RaftState Empty = new(default, EntryId.Zero, default);

    /// <summary>
    /// The group's configuration as of <see cref="Snapshot"/>, or its first configuration if there is no snapshot. The
    /// storage does not know it, so the caller supplies it. A replica with neither has <see cref="Configuration.None"/>
    /// and waits for a leader's snapshot.
    /// </summary>
    public Configuration Configuration { get; init; } = Configuration.None;
}
