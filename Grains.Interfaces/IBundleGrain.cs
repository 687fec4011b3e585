using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Takes a bundle: the client library's batches for several groups that one silo leads, in one message. The grains of
/// <see cref="IKvGrain"/> have this interface on silos whose replies set <see cref="GroupReplyMessage.TakesBundles"/>.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[Alias("Orleans.Raft.IBundleGrain")]
public interface IBundleGrain : IGrainWithIntegerKey
{
    /// <summary>Runs each batch in its group, as <see cref="IKvGrain.Execute"/> does. The reply does not wait for a
    /// group that is much slower than the first.</summary>
    [Alias("ExecuteMany"), ResponseTimeout("00:00:02")]
    Task<BundleReplyMessage> ExecuteMany(byte kind, [Immutable] uint[] groups, [Immutable] byte[][] batches);

    /// <summary>The reply to a batch whose answers the bundle's reply left out.</summary>
    /// <param name="place">The batch's index in its bundle.</param>
    [Alias("Collect"), ResponseTimeout("00:00:02")]
    Task<GroupReplyMessage> Collect(Guid ticket, int place);
}

/// <summary>The reply to a bundle.</summary>
/// <param name="Answers">
/// For each batch, the answers of its group's leader on this silo. Null if the batch is late, had any other outcome, or
/// did not fit; <see cref="IBundleGrain.Collect"/> then returns its reply.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.BundleReply")]
public sealed record BundleReplyMessage([property: Id(0)] byte[]?[] Answers, [property: Id(1)] Guid Ticket);
