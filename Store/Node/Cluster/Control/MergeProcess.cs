using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <summary>The controller's knowledge of the two groups in a merge.</summary>
/// <param name="Source">Null if the source has not reported.</param>
/// <param name="Target">Null if the target has not reported.</param>
/// <param name="OrderedFor">How long ago the current controller first ordered the merge.</param>
/// <param name="Trouble">Why the merge cannot succeed; null if no problem is known.</param>
internal readonly record struct MergeView(MergeProgress? Source, MergeProgress? Target, NodeName? SourceLeader,
    NodeName? TargetLeader, TimeSpan OrderedFor, string? Trouble);

internal enum MergeAction
{
    /// <summary>Nothing can be done now.</summary>
    Wait,

    /// <summary>Order the source's leader to freeze its group and send the content.</summary>
    OrderFreeze,

    /// <summary>Start abandoning the merge. It may still turn out to have succeeded.</summary>
    GiveUp,

    /// <summary>Order the target's leader to abandon the merge.</summary>
    OrderAbandon,

    /// <summary>Record that the target has abandoned the merge.</summary>
    NoteAbandoned,

    /// <summary>Order the source's leader to resume service.</summary>
    OrderThaw,

    /// <summary>Record that the target has taken over the source, which no longer exists.</summary>
    NoteTaken,

    /// <summary>Forget the merge: both groups are as they were before.</summary>
    End,
}

/// <param name="Text">What the merge waits for, or why the step is taken, as shown to administrators.</param>
internal readonly record struct MergeStep(MergeAction Action, string Text);

/// <summary>
/// Computes the next step of a merge as a pure function of its row and its groups' reports. Any order may be lost,
/// duplicated or late; the next report shows the outcome.
/// </summary>
/// <remarks>
/// Invariant: only the target's log decides a merge, by the first entry that takes over or abandons. So the source is
/// thawed only after the target has reported abandoning, and deleted only after the target has reported taking over.
/// </remarks>
internal static class MergeProcess
{
    /// <param name="limit">See <see cref="PlacementOptions.MergeWithin"/>.</param>
    public static MergeStep Next(PlannedMerge merge, in MergeView view, TimeSpan limit, FaultPoints faults = default)
    {
        if (merge.Phase == MergePhase.Abandoned) return NextAbandoned(merge, view);
        if (view.Target is { } target && target.Last == merge.Id)
        {
            return target.HasTaken
                ? new MergeStep(MergeAction.NoteTaken, $"{merge.Target} has taken {merge.Source}")
                : new MergeStep(MergeAction.NoteAbandoned, $"{merge.Target} has given it up");
        }
        return merge.Phase == MergePhase.Abandoning
            ? NextAbandoning(merge, view)
            : NextRunning(merge, view, limit, faults);
    }

    private static MergeStep NextRunning(PlannedMerge merge, in MergeView view, TimeSpan limit, FaultPoints faults)
    {
        string? problem = view.Trouble
            ?? (view.OrderedFor >= limit ? $"it has taken more than {limit.TotalSeconds:0.###} s" : null);
        if (problem is not null)
        {
            return faults.Has(FaultPoint.ThawWithoutAbandon)
                ? new MergeStep(MergeAction.NoteAbandoned, problem)
                : new MergeStep(MergeAction.GiveUp, problem);
        }
        if (view.SourceLeader is null) return Wait($"{merge.Source} has no leader now");
        if (view.TargetLeader is null) return Wait($"{merge.Target} has no leader now");
        return new MergeStep(MergeAction.OrderFreeze, merge.Reason);
    }

    private static MergeStep NextAbandoning(PlannedMerge merge, in MergeView view) => view.TargetLeader is null
        ? Wait($"{merge.Target} has no leader to abandon the merge, so {merge.Source} stays frozen")
        : new MergeStep(MergeAction.OrderAbandon, merge.Problem);

    private static MergeStep NextAbandoned(PlannedMerge merge, in MergeView view)
    {
        if (view.Source is { } source && source.Last >= merge.Id)
            return new MergeStep(MergeAction.End, merge.Problem);
        return view.SourceLeader is null
            ? Wait($"{merge.Source} has no leader now")
            : new MergeStep(MergeAction.OrderThaw, merge.Problem);
    }

    private static MergeStep Wait(string text) => new(MergeAction.Wait, text);
}
