using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;

namespace Orleans.Raft.Grains;

/// <summary>Asks all silos for the status of their nodes and jobs.</summary>
internal sealed class StatusCollector(SiloNodes nodes, SiloNetwork network, Router router, NodePlaces places,
    SiloVersions versions, SiloAddresses silos)
{
    public async Task<ClusterViewMessage> CollectAsync()
    {
        if (router.Formation is not { } formation) return new ClusterViewMessage(null, []);
        // A silo without the store has the highest level, and no jobs.
        Task<(string Silo, JobMessage[]? Jobs)[]> answers = Task.WhenAll(silos.Active
            .Where(silo => versions.Levels.GetValueOrDefault(silo.Value, int.MaxValue) < int.MaxValue)
            .Select(async silo => (silo.Key, await network.GetJobsAsync(silo.Value, nodes.Slowness))));
        SiloViewMessage[] views = await Task.WhenAll(formation.Members.Select(n => ViewOfAsync(n.Name)));
        return new ClusterViewMessage(formation.Encode(), views)
        {
            Jobs = [.. (await answers).SelectMany(answer => answer.Jobs ?? [])],
            SilentSilos = [.. (await answers).Where(answer => answer.Jobs is null).Select(answer => answer.Silo)],
        };
    }

    private async Task<SiloViewMessage> ViewOfAsync(NodeName node)
    {
        DateTimeOffset asked = TimeProvider.System.GetUtcNow();
        SiloViewMessage view = nodes.Find(node) is { } here
            ? here.View()
            : await network.GetViewAsync(node, nodes.Slowness) ?? new SiloViewMessage(node.Value, null, []);
        DateTimeOffset answered = TimeProvider.System.GetUtcNow();
        if (view.Node is { Time: { } time } status)
            view = view with { Node = status with { ClockOffset = OffsetOf(time, asked, answered) } };
        return view with { Host = places.HostOfSlot(node) };
    }

    /// <summary>
    /// Estimates a node's clock offset. The node read its clock at some moment between the request and the reply, so
    /// only the amount by which its time lies outside that interval is certain to be an offset.
    /// </summary>
    internal static TimeSpan OffsetOf(DateTimeOffset time, DateTimeOffset asked, DateTimeOffset answered) =>
        time < asked ? time - asked : time > answered ? time - answered : TimeSpan.Zero;
}
