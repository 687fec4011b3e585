using System.ComponentModel;

namespace Orleans.Raft.Grains.Interfaces;

/// <summary>
/// Lets the client library read linearizably from several silos, with no messages between those silos. Each silo reads
/// from the groups that it leads, and is a witness for the groups that it follows (the store's <c>LeaderClaim</c>). The
/// <see cref="IKvGrain"/> grain also implements this interface. A silo says so with
/// <see cref="GroupReplyMessage.IsWitness"/> in its replies.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[Alias("Orleans.Raft.IWitnessGrain")]
public interface IWitnessGrain : IGrainWithIntegerKey
{
    /// <summary>Runs a bundle of linearizable reads, as <see cref="IBundleGrain.ExecuteMany"/> does.</summary>
    /// <param name="askedAbout">
    /// The groups for which this silo should say which leader it follows. It ignores all after the first 4,096.
    /// </param>
    [Alias("ReadAndTestify"), StoreCall(CallKind.Batches), ResponseTimeout("00:00:02")]
    Task<WitnessReplyMessage> ReadAndTestify(
        [Immutable] uint[] groups, [Immutable] byte[][] batches, [Immutable] uint[] askedAbout);
}

/// <summary>The reply to <see cref="IWitnessGrain.ReadAndTestify"/>.</summary>
/// <param name="Answers">As in <see cref="BundleReplyMessage"/>. A collected reply needs no witnesses.</param>
/// <param name="Claims">
/// One item per batch. If a batch has a claim, the client may use its answers only once witnesses confirm that claim.
/// </param>
/// <param name="Witnesses">One item for each group asked about, if this silo can testify for it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.WitnessReply")]
public sealed record WitnessReplyMessage(
    [property: Id(0)] byte[]?[] Answers, [property: Id(1)] Guid Ticket,
    [property: Id(2)] LeaderClaimMessage?[] Claims, [property: Id(3)] WitnessMessage[] Witnesses);

/// <summary>The term and id of the leader that answered, and its group's voters. A majority must agree.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.LeaderClaim")]
public sealed record LeaderClaimMessage(
    [property: Id(0)] ulong Term, [property: Id(1)] ulong Leader, [property: Id(2)] ulong[] Voters);

/// <summary>A replica's statement that it follows this leader in this term.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[GenerateSerializer, Immutable, Alias("Orleans.Raft.Witness")]
public readonly record struct WitnessMessage(
    [property: Id(0)] uint Group, [property: Id(1)] ulong Replica, [property: Id(2)] ulong Term,
    [property: Id(3)] ulong Leader);
