using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Raft.Core;
using Orleans.Raft.Grains.Interfaces;
using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Grains;

/// <summary>Receives frames and questions from other silos. It hands a frame to its node, which posts the messages into
/// its replicas' inboxes.</summary>
[Reentrant]
internal sealed class SiloTransport(GrainId id, global::Orleans.Runtime.Silo silo, ILoggerFactory loggerFactory,
    SiloNodes nodes, SiloRoutes routes, Departures departures)
    : GrainService(id, silo, loggerFactory), ISiloTransport
{
    // On the loop, all messages of a frame reach their replicas before the first one's turn. Frames are taken one at a
    // time, or a small one would overtake a large one.
    private readonly TaskScheduler _intake = new ConcurrentExclusiveSchedulerPair(
        nodes.Loop, maxConcurrencyLevel: 1, maxItemsPerTask: FrameWindow.MaxFrames).ExclusiveScheduler;

    private readonly ILogger _logger = loggerFactory.CreateLogger<SiloTransport>();

    // The scheduler is hidden: to run a continuation inline, it would block a thread of the loop and wait for the loop.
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
        Task.FromResult(nodes.Options.OutlivesGrains && !departures.GrainsGone.IsCompleted);

    public Task<SiloViewMessage> GetView(string node) => Task.FromResult(
        nodes.Find(new NodeName(node))?.View() ?? new SiloViewMessage(node, null, []));

    public Task<StoreKnowledgeMessage?> WaitForKnowledge(Guid seen) => routes.NextKnowledgeAsync(seen);

    public async Task<GroupReplyMessage> Execute(uint group, byte kind, byte[] batch) => MessageConverter.ToMessage(
        nodes.FindReplica(new GroupId(group)) is { } here
            ? await here.Replica.ExecuteAsync(new GroupRequest((RequestKind)kind, batch))
            : GroupReply.Of(GroupReplyStatus.Unavailable), nodes.SiloName);

    private void Receive(PooledFrame frame, string node)
    {
        try
        {
            using PooledFrame.Content content = frame.Take();
            if (!content.Bytes.IsEmpty) nodes.Find(new NodeName(node))?.Store?.Receive(content.Bytes);
        }
        // Nobody waits for most frames.
        catch (Exception failure)
        {
            NetworkLog.NotTaken(_logger, failure, node);
            throw;
        }
    }
}
