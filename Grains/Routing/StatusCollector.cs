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
        Task<JobMessage[][]> jobs = Task.WhenAll(silos.Active.Values
            .Where(silo => versions.Levels.GetValueOrDefault(silo, int.MaxValue) < int.MaxValue)
            .Select(silo => network.GetJobsAsync(silo, nodes.Slowness)));
        SiloViewMessage[] views = await Task.WhenAll(formation.Members.Select(n => ViewOfAsync(n.Name)));
        return new ClusterViewMessage(formation.Encode(), views)
        {
            Jobs = [.. (await jobs).SelectMany(ofSilo => ofSilo)],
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
