using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Dashboard;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>
/// Receives frames and queries from other silos. Passes each frame to the addressed node, which posts the frame's
/// messages to its replicas' inboxes.
/// </summary>
[Reentrant, NoProfiling]
internal sealed class SiloTransport(GrainId id, global::Orleans.Runtime.Silo silo, ILoggerFactory loggerFactory,
    SiloNodes nodes, Router router, Departures departures, OldSiloGuard guard, DirectLinks links, LinkHost linkHost)
    : GrainService(id, silo, loggerFactory), ISiloTransport, IIncomingGrainCallFilter
{
    // Frames are unpacked on the node loop, so that all messages of a frame are delivered before any of the receiving
    // replicas runs. They are unpacked one at a time; otherwise a small frame could overtake a large one.
    private readonly TaskScheduler _intake = new ConcurrentExclusiveSchedulerPair(
        nodes.Loop, maxConcurrencyLevel: 1, maxItemsPerTask: FrameWindow.MaxFrames).ExclusiveScheduler;

    private readonly ILogger _logger = loggerFactory.CreateLogger<SiloTransport>();

    public override Task Init(IServiceProvider serviceProvider)
    {
        // A slot can move to another silo, so its frames must name their node.
        if (nodes.Options is { Slots: null, StoresData: true }) links.Start(linkHost);
        return base.Init(serviceProvider);
    }

    public Task<LinkInvitation?> InviteToLink(SiloAddress caller, int version) =>
        Task.FromResult(version == LinkMessage.Version ? links.Invite(caller) : null);

    public Task Invoke(IIncomingGrainCallContext context) => guard.InvokeAsync(context, nodes.SiloName);

    // HideScheduler keeps continuations off the intake scheduler. To run a continuation inline, that scheduler would
    // block one of the loop's threads while waiting for the loop itself.
    public Task Deliver(PooledFrame frame, string node) => Task.Factory.StartNew(() => Receive(frame, node),
        CancellationToken.None, TaskCreationOptions.DenyChildAttach | TaskCreationOptions.HideScheduler, _intake);

    public Task Pass(PooledFrame frame, string node)
    {
        _ = Deliver(frame, node);
        return Task.CompletedTask;
    }

    public Task NoteLeaving(SiloAddress silo)
    {
        departures.Note(silo);
        return Task.CompletedTask;
    }

    public Task<bool> HasGrains() =>
        Task.FromResult((nodes.Options.OutlivesGrains || nodes.Host.ShipsAtEnd) && !departures.GrainsGone.IsCompleted);

    public Task<SiloViewMessage> GetView(string node) => Task.FromResult(
        nodes.Find(new NodeName(node))?.View()
            ?? ViewOfNoNode(node));

    public Task<JobMessage[]> GetJobs() => Task.FromResult(Array.ConvertAll(nodes.Host.ListJobs(nodes.SiloName), job =>
        new JobMessage(job.Name, job.Silo, job.LastSuccess, job.LastError, job.LastErrorAt, job.IsFailing)));

    public Task<StoreKnowledgeMessage?> WaitForKnowledge(Guid seen) => router.NextKnowledgeAsync(seen);

    public async Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch) => MessageConverter.ToMessage(
        nodes.FindReplica(new GroupId(group)) is { } here
            ? await here.Replica.ExecuteAsync(GroupRequest.FromWire(kind, batch))
            : GroupReply.Of(GroupReplyStatus.Unavailable), nodes.SiloName);

    private void Receive(PooledFrame frame, string node)
    {
        try
        {
            using PooledFrame.Content content = frame.Take();
            if (!content.Bytes.IsEmpty) nodes.Find(new NodeName(node))?.Store?.Receive(content.Bytes);
        }
        // Log the failure here, because most frames are one-way and no caller would see the exception.
        catch (Exception failure)
        {
            NetworkLog.NotTaken(_logger, failure, node);
            throw;
        }
    }

    private SiloViewMessage ViewOfNoNode(string node)
    {
        (byte stance, long? endVersion) = nodes.Host.RestoreStance ?? default;
        return new SiloViewMessage(node, null, []) { RestoreStance = stance, Vouches = endVersion is not null, EndVersion = endVersion ?? 0 };
    }
}
