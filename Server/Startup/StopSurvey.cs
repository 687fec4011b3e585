using Orleans.Raft.Core;
using Orleans.Raft.Grains;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Server;

/// <summary>Finds out what this silo's stop would mean now. It asks the others, because Orleans lists a killed silo for a while.</summary>
internal sealed class StopSurvey(SiloNodes nodes, SiloAddresses silos, Departures departures)
{
    /// <summary>The shipped manifests give a pod 90 s for this wait and its stop.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(55);

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <returns>Null if the silo has no node of its own. Any silo can take over a slot.</returns>
    public async Task<StopImpact?> TakeAsync()
    {
        if (nodes.Options.Slots is not null || nodes.FormedStore is not { } store) return null;
        GroupDescriptor[] groups = [.. store.Ranges.Groups.Select(group => store.Find(group.Group)?.Descriptor ?? group)];
        NodeName[] others = [.. groups.SelectMany(group => group.Replicas).Select(place => place.Node).Distinct().Except([store.Name])];
        bool[] answers = await Task.WhenAll(others.Select(AnswersAsync));
        HashSet<NodeName> up = [.. others.Where((_, index) => answers[index])];
        return new StopImpact(store.Name, groups, up, up.Where(node => !departures.IsLeaving(node)).ToHashSet());
    }

    /// <inheritdoc cref="OrleansRaftHealth.WaitUntilMayStopAsync"/>
    public async Task<string?> WaitUntilMayStopAsync(CancellationToken token)
    {
        for (long start = TimeProvider.System.GetTimestamp(); ; await Task.Delay(Period, token))
        {
            if (nodes.IsLeaving || await TakeAsync() is not { Endangered: { } group } impact) return null;
            if (TimeProvider.System.GetElapsedTime(start) < LongestWait) continue;
            return $"{group.Group} has no majority without {impact.Node}, because another of its silos is down or stops";
        }
    }

    /// <summary>A silo that is only busy gets a second chance.</summary>
    private async Task<bool> AnswersAsync(NodeName node)
    {
        for (int attempt = 0; attempt < 2; attempt++)
        {
            if ((silos.Find(node.Value) ?? silos.Leaving.GetValueOrDefault(node.Value)) is not { } silo) return false;
            if ((await nodes.Network.GetRestoreStanceAsync(silo, nodes.Slowness)).Stance is not null) return true;
        }
        return false;
    }
}
