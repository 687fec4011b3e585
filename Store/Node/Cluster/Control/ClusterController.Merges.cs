using Orleans.Raft.Core;

namespace Orleans.Raft.Node;

/// <content>Driving merges to their end.</content>
internal sealed partial class ClusterController
{
    /// <summary>Plans a merge; the next pass orders it.</summary>
    private void Begin(MetaRegistry registry, MergeDecision decision, TimeSpan now, HashSet<string> pass)
    {
        bool isFree =
            !registry.Splitting(now).Contains(decision.Group) && !registry.Splitting(now).Contains(decision.Into)
            && !_askedSplits.ContainsKey(decision.Group) && !_askedSplits.ContainsKey(decision.Into);
        if (!isFree) return;
        Note(decision.ToString(), pass);
        registry.BeginMerge(decision.Group, decision.Into, isAsked: false, decision.Reason);
        _runs.NoteNews();
    }

    /// <summary>Advances one merge at a time, so that no group is frozen while waiting for another merge.</summary>
    private void AdvanceMerges(MetaRegistry registry, TimeSpan now, SortedDictionary<NodeName, List<Decision>> orders,
        HashSet<string> pass)
    {
        MergeEntry? running = null;
        foreach (MergeEntry merge in registry.Merges.Values.ToArray())
        {
            if (merge.Row.Phase == MergePhase.Running)
            {
                if (running is not null)
                {
                    merge.WaitsFor = $"{running.Row} first";
                    continue;
                }
                running = merge;
            }
            Advance(registry, merge, now, orders, pass);
        }
    }

    /// <summary>
    /// Takes the steps that a merge is ready for. Their row changes are durable before any of the orders is sent.
    /// </summary>
    private void Advance(MetaRegistry registry, MergeEntry merge, TimeSpan now,
        SortedDictionary<NodeName, List<Decision>> orders, HashSet<string> pass)
    {
        bool goesOn = true;
        while (goesOn)
        {
            if (merge.Row.Phase == MergePhase.Running) merge.OrderedAt ??= now;
            MergeView view = registry.ViewOf(merge, now);
            MergeStep step = MergeProcess.Next(merge.Row, view, options.Placement.MergeWithin, node.Faults);
            if (merge.Row.Phase == MergePhase.Abandoned && registry.MergedInto(merge.Row.Source) is not null)
                step = new MergeStep(MergeAction.End, $"a recovery has replaced {merge.Row.Source}");
            merge.WaitsFor = step.Action == MergeAction.Wait ? step.Text : null;
            Note(Describe(merge.Row, step), pass);
            goesOn = Take(registry, merge, step, now);
            if (OrderFor(merge.Row, step.Action, view) is var (to, order)) Add(orders, to, order);
        }
    }

    /// <summary>
    /// Applies a step to the meta group's rows. Returns true if another step can follow immediately, and false if the
    /// merge has ended or must wait.
    /// </summary>
    private static bool Take(MetaRegistry registry, MergeEntry merge, MergeStep step, TimeSpan now)
    {
        switch (step.Action)
        {
            case MergeAction.GiveUp:
                registry.SetPhase(merge, MergePhase.Abandoning, step.Text);
                return true;
            case MergeAction.NoteAbandoned:
                string problem = merge.Row.Problem.Length > 0 ? merge.Row.Problem : step.Text;
                registry.SetPhase(merge, MergePhase.Abandoned, problem);
                return true;
            case MergeAction.NoteTaken:
                registry.FinishMerge(merge);
                return false;
            case MergeAction.End:
                registry.EndMerge(merge, now);
                return false;
            default: return false;
        }
    }

    private static (NodeName To, Decision Order)? OrderFor(PlannedMerge merge, MergeAction action, in MergeView view) =>
        action switch
        {
            MergeAction.OrderFreeze => (view.SourceLeader!.Value,
                new FreezeDecision(merge.Source, merge.Id, merge.RangeVersion, merge.Target, view.TargetLeader!.Value)),
            MergeAction.OrderAbandon => (view.TargetLeader!.Value, new AbandonDecision(merge.Target, merge.Id)),
            MergeAction.OrderThaw => (view.SourceLeader!.Value, new ThawDecision(merge.Source, merge.Id)),
            _ => null,
        };

    private static string Describe(PlannedMerge merge, MergeStep step)
    {
        string what = step.Action switch
        {
            MergeAction.Wait => "waits",
            MergeAction.OrderFreeze => $"{merge.Source} stops serving and sends its data",
            MergeAction.GiveUp => "give it up",
            MergeAction.OrderAbandon => $"{merge.Target} is asked to abandon its merge with {merge.Source}",
            MergeAction.NoteAbandoned => $"{merge.Target} does not take {merge.Source}",
            MergeAction.OrderThaw => $"{merge.Source} is told to serve its keys again",
            MergeAction.NoteTaken => $"{merge.Source} is no more",
            _ => "both groups continue without the merge",
        };
        return $"{merge.Source}: merge into {merge.Target}: {what}, because {step.Text}";
    }
}
