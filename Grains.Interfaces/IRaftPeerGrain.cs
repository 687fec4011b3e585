namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// One replica of one group; used only by the store itself. The grain key names the group and the node, such as
/// <c>g1/silo-1</c>. The grain runs on the silo that hosts the node.
/// </summary>
[Alias("Orleans.Raft.IRaftPeerGrain")]
internal interface IRaftPeerGrain : IGrainWithStringKey
{
    /// <summary>Begins to open the replica unless it is open, and returns its status. The replica's own silo calls
    /// this.</summary>
    [Alias("Start"), ResponseTimeout("00:01:00")]
    Task<PeerInfo> Start();

    /// <summary>Runs a batch on this replica; see <see cref="IKvGrain.Execute"/>.</summary>
    [Alias("Execute"), ResponseTimeout("00:00:01")]
    Task<GroupReplyMessage> Execute(byte kind, [Immutable] byte[] batch);
}
