using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Lets the client library send batches for several groups in one message, called a bundle, to the silo that leads
/// those groups. The <see cref="IKvGrain"/> grain also implements this interface.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[Alias("Orleans.Raft.IBundleGrain")]
public interface IBundleGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Runs each batch in its group, as <see cref="IKvGrain.Execute"/> does. If a group is much slower than the first
    /// group to answer, the call returns without that group's answers. A bundle may hold up to 4,096 batches.
    /// </summary>
    [Alias("ExecuteMany"), StoreCall(CallKind.Batches), ResponseTimeout("00:00:02")]
    Task<BundleReplyMessage> ExecuteMany(byte kind, [Immutable] uint[] groups, [Immutable] byte[][] batches);

    /// <summary>
    /// Fetches the reply to a batch whose answers were missing from the bundle's reply. With an empty ticket, a client
    /// asks which silo this grain's key leads to.
    /// </summary>
    /// <param name="place">The batch's index in its bundle.</param>
    [Alias("Collect"), StoreCall(CallKind.Read), ResponseTimeout("00:00:02")]
    Task<GroupReplyMessage> Collect(Guid ticket, int place);
}

/// <summary>The reply to a bundle.</summary>
/// <param name="Answers">
/// One item per batch, holding the answers from the group's leader on this silo. An item is null if the batch did not
/// finish in time, was not answered by a leader on this silo, or did not fit into the message. Call
/// <see cref="IBundleGrain.Collect"/> to get the reply to such a batch.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.BundleReply")]
public sealed record BundleReplyMessage([property: Id(0)] byte[]?[] Answers, [property: Id(1)] Guid Ticket);
