using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>A leader's report on its group.</summary>
/// <param name="Bytes">The size of its keys and values.</param>
internal sealed record GroupReport(GroupDescriptor Descriptor, Term Term, long Bytes, long Keys,
    double OperationsPerSecond, byte[]? LoadSplitKey, IReadOnlyList<ModelMember> Members)
{
    public GroupId Group => Descriptor.Group;

    public MergeProgress Merges { get; init; }

    /// <summary>The load of the last second; null in a control frame of the old form.</summary>
    public GroupLoad? Load { get; init; }
}

/// <summary>A group's merge state, as reported to the controller.</summary>
/// <param name="Last">The last merge that ended for the group; 0 if there is none.</param>
/// <param name="HasTaken">Whether the group took over another in that merge.</param>
/// <param name="Frozen">The merge for which the group is frozen; 0 if there is none.</param>
/// <param name="Incoming">The merge whose content the group is receiving; 0 if there is none.</param>
internal readonly record struct MergeProgress(MergeId Last, bool HasTaken, MergeId Frozen, MergeId Incoming)
{
    public static MergeProgress Of(MergeState state) => new(state.Last, state.Outcome == MergeOutcome.Taken,
        state.Frozen?.Merge ?? default, state.Incoming?.Merge ?? default);
}

/// <summary>A follower as its leader sees it.</summary>
/// <param name="IsCaughtUp">Whether the follower lags by less than an election timeout.</param>
/// <param name="SilentFor">The time since its last answer.</param>
internal readonly record struct ModelMember(ReplicaId Id, bool IsCaughtUp, TimeSpan SilentFor);
