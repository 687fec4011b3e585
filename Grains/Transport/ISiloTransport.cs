using Orleans.Concurrency;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Services;

namespace Orleans.Raft.Grains;

/// <summary>
/// The grain service through which a silo's nodes receive messages from other silos. Each silo has one instance, which
/// callers reach by silo address, without a grain directory.
/// </summary>
[Alias("Orleans.Raft.ISiloTransport")]
internal interface ISiloTransport : IGrainService
{
    /// <summary>Takes a frame for a node; it may hold messages of many groups. The frame is lost if this silo does not
    /// host the node. The reply says only that the frame arrived.</summary>
    [Alias("Deliver"), ResponseTimeout("00:00:01")]
    Task Deliver([Immutable] PooledFrame frame, string node);

    /// <summary>Delivers a frame one-way, without a reply; see <see cref="FrameWindow"/>.</summary>
    [Alias("Pass"), OneWay]
    Task Pass([Immutable] PooledFrame frame, string node);

    /// <summary>Says that a silo is about to stop. Its nodes must not be given leadership any more.</summary>
    [Alias("NoteLeaving"), OneWay]
    Task NoteLeaving(SiloAddress silo);

    /// <summary>The status of a node and of its replicas. For a node that is not here, it holds only the silo's restore stance.</summary>
    [Alias("GetView"), ResponseTimeout("00:00:01")]
    Task<SiloViewMessage> GetView(string node);

    /// <summary>
    /// Returns this silo's view of the cluster as soon as the groups' ranges differ from version
    /// <paramref name="seen"/>, or after a few seconds at the latest. Null if no node on this silo is part of the
    /// cluster.
    /// </summary>
    [Alias("WaitForKnowledge"), ResponseTimeout("00:00:05")]
    Task<StoreKnowledgeMessage?> WaitForKnowledge(Guid seen);

    /// <summary>Runs a batch on this silo's replica of a group while the silo shuts down.</summary>
    [Alias("Execute"), ResponseTimeout("00:00:05")]
    Task<GroupReplyMessage> Execute(uint group, byte kind, [Immutable] byte[] batch);

    /// <summary>This silo's background jobs.</summary>
    [Alias("GetJobs"), ResponseTimeout("00:00:01")]
    Task<JobMessage[]> GetJobs();

    /// <summary>Lets a silo open a direct link.</summary>
    /// <returns>Null if this silo has no port for links, or does not speak that version of their format.</returns>
    [Alias("InviteToLink"), ResponseTimeout("00:00:05")]
    Task<LinkInvitation?> InviteToLink(SiloAddress caller, int version);

    /// <summary>Whether the grains of this silo, which is stopping, still need the store.</summary>
    [Alias("HasGrains"), ResponseTimeout("00:00:05")]
    Task<bool> HasGrains();
}

/// <summary>
/// The cluster information that a silo without a node needs to serve clients, in the store's own formats.
/// </summary>
[GenerateSerializer, Immutable, Alias("Orleans.Raft.StoreKnowledge")]
internal sealed record StoreKnowledgeMessage([property: Id(0)] byte[] Formation, [property: Id(1)] byte[]? MetaGroup,
    [property: Id(2)] RoutesMessage Routes)
{
    [Id(3)]
    public string? WhyNotRedundant { get; init; }
}
