using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Raft.Core;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Connects the direct links to this silo's node, which has the silo's name.</summary>
/// <remarks>Requests on a link do not pass <see cref="OldSiloGuard"/>.</remarks>
internal sealed class LinkHost(SiloNodes nodes, NodePlaces places, SiloVersions versions, IClusterMembershipService membership,
    SiloTransportClient transports, ILocalSiloDetails self, ILogger<DirectLinks> logger) : ILinkHost
{
    private readonly NodeName _node = new(nodes.SiloName);

    public NodeLoop Loop => nodes.Loop;

    public bool IsEitherBusy(SiloAddress other) => nodes.FormedStore?.Liveness.Strained is { IsEmpty: false } strained
        && strained.Busy.Any(node => node == _node || other.Equals(places.Find(node)));

    public bool IsMember(SiloAddress silo) =>
        membership.CurrentSnapshot.GetSiloStatus(silo) is not (SiloStatus.Dead or SiloStatus.None);

    public async Task<LinkInvitation?> AskForInvitationAsync(SiloAddress silo)
    {
        // The silo's manifest must have arrived. A silo without the store has the highest level.
        if (versions.Levels.GetValueOrDefault(silo) is < FeatureLevel.Floor or int.MaxValue) return null;
        using Activity? hidden = OwnTraffic.Hide();
        return await transports.Of(silo).InviteToLink(self.SiloAddress, LinkMessage.Version);
    }

    public void Receive(ReadOnlySpan<byte> frame)
    {
        try
        {
            nodes.Find(_node)?.Store?.Receive(frame);
        }
        // The link's other messages do not depend on this frame.
#pragma warning disable CA1031
        catch (Exception failure)
#pragma warning restore CA1031
        {
            NetworkLog.NotTaken(logger, failure, nodes.SiloName);
        }
    }

    public void NoteDisconnected(SiloAddress silo) => nodes.NoteDisconnected(silo);

    public Task<GroupReply>? ExecuteAsync(GroupId group, GroupRequest request) =>
        nodes.FindReplica(group)?.Replica.ExecuteAsync(request);
}
