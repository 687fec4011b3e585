namespace Orleans.Raft.Grains.Interfaces;

/// <summary>The call with which a client asks which silo a grain key leads to, and whether that silo serves.</summary>
/// <remarks>It travels as <see cref="IBundleGrain.Collect"/>, because silos of 0.8.0 have no other method.</remarks>
internal static class GatewayProbe
{
    /// <summary>No bundle that leaves replies to be collected has this ticket.</summary>
    public static Guid Ticket => Guid.Empty;

    public static Task<GroupReplyMessage> Probe(this IBundleGrain gateway) => gateway.Collect(Ticket, place: 0);
}
