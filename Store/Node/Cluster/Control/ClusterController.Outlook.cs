using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Node;

/// <content>What the controller does for nodes that come and go without an administrator.</content>
internal sealed partial class ClusterController
{
    /// <summary>Null unless <see cref="ControllerOptions.SelfRepair"/> is set.</summary>
    public NoticeBoard? Notices { get; init; }

    public void Receive(NodeName from, NodeNotice notice)
    {
        lock (_lock)
        {
            if (Notices?.Note(from, notice, node.Now) != true) return;
            _registry?.Nodes.GetValueOrDefault(from)?.RollCall = null;
            _runs.NoteNews();
        }
    }

    /// <summary>Why a node that asks to join is not admitted now; null if that is not known here.</summary>
    public string? WhyNotAdmitted(FormationNode joining)
    {
        lock (_lock) return ActiveRegistry() is { } registry ? Admission(registry).RefusalOf(joining, node.Now) : null;
    }

    /// <summary>
    /// Whether this is the controller, and it has admitted another directory under the node's name. The answer makes a
    /// user empty a directory, so a controller that may have been replaced never says yes.
    /// </summary>
    public async Task<bool> KnowsOtherDiskAsync(FormationNode asking)
    {
        Term controller;
        lock (_lock)
        {
            if (ActiveRegistry() is not { } registry || registry.Nodes.GetValueOrDefault(asking.Name) is not { } known
                || known.Row.Store == asking.Store) return false;
            controller = registry.Controller;
        }
        return await WriteAsync(controller) && await IsStillAsync(controller);
    }

    private NodeAdmission Admission(MetaRegistry registry) =>
        new(registry, options.SelfRepair?.RefillsEmptyDisks == true, node.Faults);

    private ModelNode Complete(ModelNode known, TimeSpan now) =>
        (Notices?.Complete(known, now) ?? known) with { Space = Shortages.Of(known.Name), IsSlow = node.IsSlow(known.Name) };

    /// <summary>Whether every node that is up has sent a full report, so that listening longer would add nothing.
    /// </summary>
    private bool HasHeardAll(MetaRegistry registry) => Notices is { } notices && registry.Nodes.Values.All(
        known => known.IsComplete || known.Row.Intent == NodeIntent.Removed || notices.IsUnheard(known.Row.Name));

    /// <summary>Whether a node is stopping, and cannot wait until a new controller has listened for long enough.
    /// </summary>
    private bool MustHurry(MetaRegistry registry) => HasHeardAll(registry)
        && registry.Nodes.Keys.Any(name => !Notices!.IsUnheard(name) && !Notices.Stays(name));

    /// <summary>Removes the nodes that have been gone for long enough, and that every group has removed.</summary>
    private void Forget(MetaRegistry registry, ClusterModel model, TimeSpan now, HashSet<string> pass)
    {
        foreach (ModelNode gone in model.Nodes.Where(known => known.Intent == NodeIntent.Member
            && known.SilentFor >= known.ForgetAfter && known.StateBy(options.Placement) == NodeState.Gone))
        {
            if (model.Groups.Any(group => PlacementPass.HasMemberOn(group, gone.Name) || group.Move?.To == gone.Name)
                || !registry.CoversAllKeys()) continue;
            registry.SetNode(registry.Nodes[gone.Name].Row with { Intent = NodeIntent.Removed }, now);
            Note($"{gone.Name}: forget it, because it is gone and no group needs it", pass, LogLevel.Information);
        }
    }

    /// <summary>Makes an outlook for each node that sends notices.</summary>
    private List<(NodeName To, Outlook Outlook)> MakeOutlooks(
        MetaRegistry registry, TimeSpan now, SortedDictionary<NodeName, List<Decision>> orders)
    {
        if (Notices is not { } notices) return [];
        ClusterModel model = registry.Model(now);
        ModelNode[] asking = [.. model.Nodes.Where(known => !known.IsUnheard && notices.HasNoticeOf(known.Name))];
        bool isInformed = registry.CoversAllKeys() && (now >= _decidesFrom || HasHeardAll(registry));
        var outlook = new ClusterOutlook(model, options.Placement);
        List<(NodeName, Outlook)> outlooks = [];
        foreach (ModelNode known in asking)
        {
            bool reports = registry.Reports(known.Name, now);
            NodeName[] awaited = reports ? CallRoll(registry, model, known, now) : [];
            // Orders carry the roll call's revision, even empty ones.
            foreach (NodeName other in awaited) orders.TryAdd(other, []);
            if (awaited.Length > 0) _runs.NoteNews();
            Outlook? answer = isInformed && reports ? Answer(known, outlook, model) : null;
            // A reason to wait needs no roll call, and a node that runs out of time logs it.
            if (answer is null || (answer.WhyWait is null && awaited.Length > 0)) answer = new Outlook(null, null, null, null);
            outlooks.Add((known.Name, answer));
        }
        return outlooks;
    }

    /// <summary>Calls the roll for a new or stopping node. Returns the nodes that seem to stay, but have not answered.</summary>
    private NodeName[] CallRoll(MetaRegistry registry, ClusterModel model, ModelNode asking, TimeSpan now)
    {
        if (asking is { IsNew: false, StoppingFor: null } || node.Faults.Has(FaultPoint.RollCallSkipped)) return [];
        RollCall call = registry.FindOrBeginRollCall(asking.Name, now);
        return [.. model.Nodes.Where(other => other.Name != asking.Name && other is { IsUnheard: false, StoppingFor: null }
            && registry.Reports(other.Name, now) && !call.IsAnsweredBy(registry.Nodes[other.Name])).Select(other => other.Name)];
    }

    private Outlook Answer(ModelNode asking, ClusterOutlook outlook, ClusterModel model)
    {
        var seen = new NodeNotice(asking.StoppingFor is not null, asking.IsNew);
        if (!seen.IsStopping)
        {
            bool isHasty = node.Faults.Has(FaultPoint.ReadyBeforeFilled);
            return new Outlook(seen, isHasty ? null : outlook.WhyNotFilled(asking.Name), null, outlook.WhyNotRedundant);
        }
        if (node.Faults.Has(FaultPoint.StopIgnoresOtherStops))
        {
            ModelNode[] alone = [.. model.Nodes.Select(n => n == asking ? n : n with { StoppingFor = null })];
            outlook = new ClusterOutlook(model with { Nodes = alone }, options.Placement);
        }
        return new Outlook(
            seen, outlook.WhyNotStop(asking.Name), outlook.WhatStopCosts(asking.Name), outlook.WhyNotRedundant);
    }
}
